package request

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// ObjectIn returns the JSON of the object that a value stands for if it is a text with an object in it, or a map that is written as
// a list. Otherwise it returns nil. read is called for the value only if its start makes that likely.
func ObjectIn(start []byte, read func() []byte) []byte {
	if !spelling.MayHoldObject(start) {
		return nil
	}
	return spelling.ObjectIn(read())
}

// unpacker returns a field that takes the maps or vectors of a column apart, or nil. If one does, all do.
func (v *Values) unpacker(column int) *schema.Field {
	if fields := v.readers[column]; len(fields) > 0 && v.e.Schema.Fields[fields[0]].Unpacks() {
		return &v.e.Schema.Fields[fields[0]]
	}
	return nil
}

// Unpacks reports whether fields with a key or with weights read a column. An entry of its maps may then be null.
func (v *Values) Unpacks(column int) bool { return v.unpacker(column) != nil }

// entries returns those of a record. items is its list, or its one value.
func (v *Values) entries(f *schema.Field, items []Value, weights []float64) (all []spelling.Entry) {
	switch {
	case f.Size > 0 && weights != nil:
		v.e.Fault(0, 1+f.Col, "field %q takes a list of %d numbers, and this is an object", f.Name, f.Size)
	case f.Size > 0 && len(items) > 1:
		if v.e.HasSize(0, f, len(items)) {
			for at, x := range items {
				all = append(all, spelling.Entry{Key: strconv.Itoa(at), Number: v.number(f, x)})
			}
		}
	default:
		for at, x := range items {
			text, present := x.appendText(nil)
			switch {
			case !present:
			case weights != nil:
				all = append(all, spelling.Entry{Key: string(text), Number: weights[at]})
			default:
				all = append(all, v.e.TextEntries(0, f, string(text))...)
			}
		}
	}
	return all
}

// addEntries adds a record to the fields of a column that has an unpacker.
func (v *Values) addEntries(column int, items []Value, weights []float64) error {
	entries := v.entries(v.unpacker(column), items, weights)
	v.noteUnread(column, entries)
	if v.keeps(column) {
		v.keepEntries(column, entries)
	}
	for _, i := range v.readers[column] {
		f, c := &v.e.Schema.Fields[i], &v.e.Cols[i]
		if f.Weighted {
			c.Several()
			v.e.AddEntries(0, i, f, c, entries)
			continue
		}
		x := math.NaN()
		for _, entry := range entries {
			if entry.Key == f.Key {
				v.e.SetOnce(0, f, &x, entry)
			}
		}
		if f.Numeric {
			c.One(v.e.Number(0, f, v.number(f, Float(x, 64))))
		} else {
			c.One(v.key(f, Float(x, 64)), 1)
		}
	}
	return v.fault(column)
}

// noteUnread remembers the first key of a map that no field reads.
func (v *Values) noteUnread(column int, entries []spelling.Entry) {
	f := v.unpacker(column)
	if v.unread != nil || f.Size > 0 || slices.ContainsFunc(v.readers[column], func(i int) bool { return v.e.Schema.Fields[i].Weighted }) {
		return
	}
	for _, entry := range entries {
		if !slices.Contains(f.Keys, entry.Key) {
			v.unread = unreadKey{v.names[column], strings.Clone(entry.Key)}
			return
		}
	}
}

// unreadKey is an error whose words are seldom needed.
type unreadKey struct{ column, key string }

func (u unreadKey) Error() string {
	return fmt.Sprintf("column %q: the model reads no key %.40q", u.column, u.key)
}

// Unread returns an error if a map has had a key that no field reads. A strict request is refused for it.
func (v *Values) Unread() error { return v.unread }

// keepEntries notes a record for the log.
func (v *Values) keepEntries(column int, entries []spelling.Entry) {
	var keys []Value
	var numbers []float64
	for _, entry := range entries {
		keys = append(keys, Text([]byte(entry.Key)))
		numbers = append(numbers, entry.Number)
	}
	v.sent.add(column, sentWeighted, keys, numbers)
}
