package dataset

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/shard"
)

// encodeList encodes a list column: null and empty elements are left out, a
// list of structs {value, weight} (and so a map) has weighted values.
//
// Elements are found by ValueOffsets only: ListValues of a sliced
// FixedSizeList is the whole child.
func (e *encoder) encodeList(i int, f *field, c *column, l array.ListLike) error {
	rows := l.Len()
	if rows == 0 {
		return nil
	}
	first, _ := l.ValueOffsets(0)
	_, last := l.ValueOffsets(rows - 1)
	child := array.NewSlice(l.ListValues(), first, last)
	defer child.Release()
	values, weights := arrow.Array(child), []float64(nil)
	if pair, ok := child.(*array.Struct); ok && pair.NumField() == 2 {
		values = pair.Field(0)
		w, err := e.floats(pair.Field(1))
		if err != nil {
			return fmt.Errorf("weights: %w", err)
		}
		weights = slices.Clone(w)
	}
	sub, events := column{}, len(e.events)
	if err := e.encodeElements(i, f, &sub, values); err != nil {
		return err
	}
	for k := range e.events[events:] { // of elements so far
		o := &e.events[events+k]
		o.row = rowOf(l, int64(o.row)+first)
	}
	c.weights = make([]float32, 0, len(sub.keys))
	for r := range rows {
		from := len(c.keys)
		if !l.IsNull(r) {
			lo, hi := l.ValueOffsets(r)
			lo, hi = lo-first, hi-first
			if weights == nil {
				e.addItems(r, i, f, c, sub.keys[lo:hi], nil)
			} else {
				e.addItems(r, i, f, c, sub.keys[lo:hi], weights[lo:hi])
			}
		}
		c.finish(f, from)
	}
	c.settle()
	return nil
}

// addItems adds those of a row's items that are values, with their weights, to a column;
// weights nil stands for all ones.
func (e *encoder) addItems(row, i int, f *field, c *column, items []shard.Key, weights []float64) {
	empty, skip, from := f.hash.Missing(), 0, len(c.keys)
	if len(items) > f.valuesMax {
		skip = e.cut(row, i, f, len(items)-countOf(items, empty))
	}
	for j := 0; j < len(items) && len(c.keys)-from < f.valuesMax; j++ {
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
			e.fault(row, 1+f.col, "weight of a value is not a finite 32-bit float")
			w = 1
		}
		c.keys = append(c.keys, items[j])
		c.weights = append(c.weights, w)
	}
}

// encodeElements encodes the elements of a list, one key each.
func (e *encoder) encodeElements(i int, f *field, c *column, a arrow.Array) error {
	single := *f
	single.separator = ""
	if d, ok := a.(*array.Dictionary); ok {
		defer c.writeOut()
		return e.encodeDict(i, &single, c, d)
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

func countOf(keys []shard.Key, k shard.Key) (n int) {
	for _, v := range keys {
		if v == k {
			n++
		}
	}
	return n
}

// cut notes a row with more values than its field takes, and returns how many of the
// first ones are left out.
func (e *encoder) cut(row, i int, f *field, values int) (skip int) {
	over := values - f.valuesMax
	if over <= 0 {
		return 0
	}
	e.event(row, i, oddCut, int64(over))
	if f.keepLast {
		return over
	}
	return 0
}

// encodeSplit encodes texts that hold several values with a separator.
func (e *encoder) encodeSplit(i int, f *field, c *column, a arrow.Array) error {
	at := textOf(a)
	if at == nil {
		return fmt.Errorf("type %s cannot be split by %q, only text can", a.DataType(), f.separator)
	}
	c.weights = make([]float32, 0, a.Len())
	for r := range a.Len() {
		from := len(c.keys)
		rest := ""
		if a.IsValid(r) {
			rest = unsafeString(at(r))
		}
		e.addSplit(r, i, f, c, rest)
		c.finish(f, from)
	}
	c.settle()
	return nil
}

// addSplit adds the values in a row's text to a column.
func (e *encoder) addSplit(row, i int, f *field, c *column, rest string) {
	skip, from := 0, len(c.keys)
	if len(rest) > f.valuesMax && strings.Count(rest, f.separator) >= f.valuesMax {
		skip = e.cut(row, i, f, e.countItems(f, rest))
	}
	for more := rest != ""; more && len(c.keys)-from < f.valuesMax; {
		var v string
		v, rest, more = strings.Cut(rest, f.separator)
		item := e.value(row, i, unsafeBytes(v))
		if len(item) == 0 {
			continue
		}
		if skip--; skip >= 0 {
			continue
		}
		c.keys = append(c.keys, f.hash.Bytes(item))
		c.weights = append(c.weights, 1)
	}
}

// countItems counts the items of a text that are values.
func (e *encoder) countItems(f *field, text string) (n int) {
	for v := range strings.SplitSeq(text, f.separator) {
		if len(e.schema.normal.value(&e.text, unsafeBytes(v))) > 0 {
			n++
		}
	}
	return n
}
