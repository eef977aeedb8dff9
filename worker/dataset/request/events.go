package request

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// addEvents adds a record with a list of events to field i.
func (v *Values) addEvents(i int, events ...Value) {
	f, c := &v.e.Schema.Fields[i], &v.e.Cols[i]
	for _, x := range events {
		if f.Numeric {
			k, _ := v.e.Number(0, f, v.number(f, x))
			c.Keys = append(c.Keys, k)
		} else {
			c.Keys = append(c.Keys, v.key(f, x))
		}
	}
	c.EndRow()
}

// Events returns all of a record in a sequence. Take keeps only the field's max_values.
func (v *Values) Events(field string, record int) []shard.Key {
	for i := range v.e.Schema.Fields {
		if f, c := &v.e.Schema.Fields[i], &v.e.Cols[i]; f.Name == field && len(c.Ends) > 0 {
			lo, hi := c.Span(min(record, len(c.Ends)-1))
			return slices.DeleteFunc(slices.Clone(c.Keys[lo:hi]), func(k shard.Key) bool { return k == f.Padding })
		}
	}
	return nil
}

// align matches up the lists of each sequence.
func (v *Values) align() error {
	v.e.Faults = v.e.Faults[:0]
	if v.e.Align(); len(v.e.Faults) > 0 {
		return &RecordError{v.e.Faults[0].Row, v.e.Faults[0].Msg}
	}
	return nil
}

// RecordError is a fault of one of some records, which are counted from 0.
type RecordError struct {
	Record int
	Msg    string
}

func (e *RecordError) Error() string { return fmt.Sprintf("record %d: %s", e.Record, e.Msg) }
