package encode

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// encodeList encodes a list column: null and empty elements are left out, a
// list of structs {value, weight} (and so a map) has weighted values.
//
// Elements are found by ValueOffsets only: ListValues of a sliced
// FixedSizeList is the whole child.
func (e *Encoder) encodeList(i int, f *schema.Field, c *Column, l array.ListLike) error {
	rows := l.Len()
	if rows == 0 {
		return nil
	}
	keys, weights, first, err := e.listElements(i, f, l)
	if err != nil {
		return err
	}
	c.Weights = make([]float32, 0, len(keys))
	for r := range rows {
		from := len(c.Keys)
		if !l.IsNull(r) {
			lo, hi := l.ValueOffsets(r)
			lo, hi = lo-first, hi-first
			if weights == nil {
				e.AddItems(r, i, f, c, keys[lo:hi], nil)
			} else {
				e.AddItems(r, i, f, c, keys[lo:hi], weights[lo:hi])
			}
		}
		c.Finish(f, from)
	}
	c.settle()
	return nil
}

// listElements encodes the elements of a column that is not empty. first is the offset of the first one.
func (e *Encoder) listElements(i int, f *schema.Field, l array.ListLike) (keys []shard.Key, weights []float64, first int64, err error) {
	first, _ = l.ValueOffsets(0)
	_, last := l.ValueOffsets(l.Len() - 1)
	values, numbers := cells.Weighted(array.NewSlice(l.ListValues(), first, last))
	if numbers != nil {
		w, err := e.Floats(numbers)
		if err != nil {
			return nil, nil, 0, fmt.Errorf("weights: %w", err)
		}
		weights = slices.Clone(w)
	}
	sub, events, faults := Column{}, len(e.Events), len(e.Faults)
	if err := e.encodeElements(i, f, &sub, values); err != nil {
		return nil, nil, 0, err
	}
	for k := range e.Events[events:] { // of elements so far
		o := &e.Events[events+k]
		o.Row = rowOf(l, int64(o.Row)+first)
	}
	for k := range e.Faults[faults:] {
		o := &e.Faults[faults+k]
		o.Row = rowOf(l, int64(o.Row)+first)
	}
	return sub.Keys, weights, first, nil
}

// AddItems adds those of a row's items that are values, with their weights, to a column;
// weights nil stands for all ones.
func (e *Encoder) AddItems(row, i int, f *schema.Field, c *Column, items []shard.Key, weights []float64) {
	empty, skip, from := f.Hash.Missing(), 0, len(c.Keys)
	if len(items) > f.ValuesMax {
		skip = e.cut(row, i, f, len(items)-CountOf(items, empty))
	}
	for j := 0; j < len(items) && len(c.Keys)-from < f.ValuesMax; j++ {
		if items[j] == empty {
			continue
		}
		if skip--; skip >= 0 {
			continue
		}
		w := float32(1)
		if weights != nil {
			w = float32(weights[j])
		}
		if math.IsNaN(float64(w)) || math.IsInf(float64(w), 0) {
			e.Fault(row, 1+f.Col, "in field %q, the weight of a value is null or not a finite 32-bit float: give it a weight, or leave the value out", f.Name)
			w = 1
		}
		c.Keys = append(c.Keys, items[j])
		c.Weights = append(c.Weights, w)
	}
}

// encodeElements encodes the elements of a list, one key each.
func (e *Encoder) encodeElements(i int, f *schema.Field, c *Column, a arrow.Array) error {
	single := *f
	single.Separator, single.Bracketed, single.Sequence = "", false, false
	defer c.WriteOut()
	if d, ok := a.(*array.Dictionary); ok {
		return e.encodeDict(i, &single, c, d)
	}
	if f.Numeric {
		return e.encodeNumbers(&single, c, a)
	}
	return e.encodeCategories(i, &single, c, a)
}

// rowOf returns the row of a list that has an element.
func rowOf(l array.ListLike, element int64) int {
	return sort.Search(l.Len()-1, func(r int) bool {
		_, hi := l.ValueOffsets(r)
		return hi > element
	})
}

// CountOf counts the occurrences of a key.
func CountOf(keys []shard.Key, k shard.Key) (n int) {
	for _, v := range keys {
		if v == k {
			n++
		}
	}
	return n
}

// cut notes a row with more values than its field takes, and returns how many of the
// first ones are left out.
func (e *Encoder) cut(row, i int, f *schema.Field, values int) (skip int) {
	over := values - f.ValuesMax
	if over <= 0 {
		return 0
	}
	e.event(row, i, fault.OddCut, int64(over))
	if f.KeepLast {
		return over
	}
	return 0
}

// encodeSplit encodes texts that hold several values, which add takes apart.
func (e *Encoder) encodeSplit(i int, f *schema.Field, c *Column, a arrow.Array, add func(row, i int, f *schema.Field, c *Column, text string)) error {
	at := cells.TextOf(a)
	if at == nil {
		return fmt.Errorf("type %s cannot be split by %q, only text can", a.DataType(), f.Separator)
	}
	c.Weights = make([]float32, 0, max(a.Len(), cap(c.Keys)))
	var recent [1 << 9]int32      // by the hash of a text, 1 + a row whose values may be copied
	_, stays := a.(*array.Binary) // at may reuse its memory for other types
	for r := range a.Len() {
		from := len(c.Keys)
		if a.IsNull(r) {
			c.Finish(f, from)
			continue
		}
		text := at(r)
		slot := &recent[uint64(f.Hash.Bytes(text))%uint64(len(recent))]
		if same := int(*slot - 1); same >= 0 && bytes.Equal(text, at(same)) {
			c.repeat(same)
			continue
		}
		remarks := len(e.Faults) + len(e.Events)
		add(r, i, f, c, cells.UnsafeString(text))
		c.Finish(f, from)
		if stays && remarks == len(e.Faults)+len(e.Events) {
			*slot = int32(r + 1)
		}
	}
	c.settle()
	return nil
}

// AddSplit adds the values in a row's text to a column.
func (e *Encoder) AddSplit(row, i int, f *schema.Field, c *Column, rest string) {
	skip, from := 0, len(c.Keys)
	if len(rest) > f.ValuesMax && strings.Count(rest, f.Separator) >= f.ValuesMax {
		skip = e.cut(row, i, f, e.countItems(f, rest))
	}
	for more := rest != ""; more && len(c.Keys)-from < f.ValuesMax; {
		var v string
		v, rest, more = strings.Cut(rest, f.Separator)
		item := e.idText(row, f, cells.UnsafeBytes(v))
		if len(item) == 0 {
			continue
		}
		if skip--; skip >= 0 {
			continue
		}
		c.Keys = append(c.Keys, f.Hash.Bytes(item))
		c.Weights = append(c.Weights, 1)
	}
}

// countItems counts the items of a text that are values.
func (e *Encoder) countItems(f *schema.Field, text string) (n int) {
	for v := range strings.SplitSeq(text, f.Separator) {
		if len(e.Schema.Normal.Value(&e.text, cells.UnsafeBytes(v))) > 0 {
			n++
		}
	}
	return n
}
