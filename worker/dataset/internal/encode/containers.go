package encode

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// Maps and vectors are both lists of entries. The keys of a vector are its positions.

// unpacked has the numbers of the column that was taken apart last, by key and row.
type unpacked struct {
	of      arrow.Array
	numbers map[string][]float64
}

// Unpacked returns the column of numbers that a field with a key reads, and for any other field the column itself.
func (e *Encoder) Unpacked(f *schema.Field, a arrow.Array) arrow.Array {
	if f.Key == "" {
		return a
	}
	u := &e.unpacked
	if u.of != a || u.numbers[f.Key] == nil {
		*u = unpacked{a, map[string][]float64{}}
		for _, key := range append([]string{f.Key}, f.Keys...) {
			u.numbers[key] = slices.Repeat([]float64{math.NaN()}, a.Len())
		}
		entries := e.entriesOf(f, a)
		for r := range a.Len() {
			for _, entry := range entries(r) {
				if numbers := u.numbers[entry.Key]; numbers != nil {
					e.SetOnce(r, f, &numbers[r], entry)
				}
			}
		}
	}
	buffers := []*memory.Buffer{nil, memory.NewBufferBytes(arrow.Float64Traits.CastToBytes(u.numbers[f.Key]))}
	return array.NewFloat64Data(array.NewData(arrow.PrimitiveTypes.Float64, a.Len(), buffers, nil, 0, 0))
}

// SetOnce stores the number of an entry in the place of a NaN.
func (e *Encoder) SetOnce(row int, f *schema.Field, to *float64, entry spelling.Entry) {
	if !math.IsNaN(*to) {
		e.Fault(row, 1+f.Col, "the key %s is there twice: give it one number", fault.Clip(entry.Key))
	}
	*to = entry.Number
}

// entriesOf returns what takes a row of a column apart. Its result is valid until the next call.
func (e *Encoder) entriesOf(f *schema.Field, a arrow.Array) func(row int) []spelling.Entry {
	asText := func(r int) []spelling.Entry { return e.TextEntries(r, f, cells.Shown(a, r)) }
	l, ok := a.(array.ListLike)
	if !ok || a.Len() == 0 {
		return asText
	}
	first, _ := l.ValueOffsets(0)
	_, last := l.ValueOffsets(l.Len() - 1)
	values := array.NewSlice(l.ListValues(), first, last)
	var keys arrow.Array
	if pair, ok := values.(*array.Struct); ok {
		key, value, ok := cells.Example(pair.DataType()).PairAt(f.Pair)
		if !ok {
			return asText
		}
		keys = pair.Field(key)
		values = pair.Field(value)
	}
	numbers, err := e.Floats(values)
	if err != nil || (keys == nil) != (f.Size > 0) { // the text tells what is wrong, if anything is
		return asText
	}
	var entries []spelling.Entry
	return func(r int) []spelling.Entry {
		lo, hi := l.ValueOffsets(r)
		if l.IsNull(r) || f.Size > 0 && !e.HasSize(r, f, int(hi-lo)) {
			return nil
		}
		entries = entries[:0]
		for at := lo; at < hi; at++ {
			entry := spelling.Entry{Number: numbers[at-first]}
			if keys == nil {
				entry.Key = strconv.Itoa(int(at - lo))
			} else {
				entry.Key = cells.Shown(keys, int(at-first))
			}
			entries = append(entries, entry)
		}
		return entries
	}
}

// HasSize reports whether a row's vector has the length that a field expects. An empty one is missing, and no fault.
func (e *Encoder) HasSize(row int, f *schema.Field, numbers int) bool {
	if numbers != 0 && numbers != f.Size {
		e.Fault(row, 1+f.Col, "field %q reads vectors of %d numbers, and this has %d", f.Name, f.Size, numbers)
	}
	return numbers == f.Size
}

// TextEntries takes a map or a vector apart that is written as text.
func (e *Encoder) TextEntries(row int, f *schema.Field, text string) (entries []spelling.Entry) {
	if len(text) > textBytesMax {
		e.Fault(row, 1+f.Col, "field %q has a text of %d bytes, and the limit is %d: shorten it", f.Name, len(text), textBytesMax)
		return nil
	}
	if len(e.Schema.Normal.Value(&e.text, cells.UnsafeBytes(text))) == 0 {
		return nil
	}
	if f.Size == 0 && len(f.Keys) > 0 && !strings.ContainsAny(text, ":=[{") { // it would pass for a tag, and all numbers would be missing
		e.Fault(row, 1+f.Col, "%s is no map: the model takes names with numbers, such as {%q: 0.5}", fault.Clip(text), f.Keys[0])
		return nil
	}
	entries, err := ParseEntries(text, f.Size > 0, f.Pair, decimal.Declared)
	if err != nil {
		e.Fault(row, 1+f.Col, "in field %q, %v", f.Name, err)
	}
	if f.Size > 0 && !e.HasSize(row, f, len(entries)) {
		return nil
	}
	return entries
}

// ParseEntries reads the text of a map or a vector.
func ParseEntries(text string, vector bool, pair []string, parse decimal.Parser) (entries []spelling.Entry, err error) {
	if vector {
		entries, ok := spelling.ParseVector(text).Entries(parse)
		if !ok || spelling.MixesSeparators(text) {
			return nil, fmt.Errorf("%s is no complete vector: write it as [0.5, 2], with decimal points", fault.Clip(text))
		}
		return entries, nil
	}
	n, isMap := spelling.ParseMap(text, pair)
	entries, ok := n.Entries(parse)
	if !isMap || !ok {
		return nil, fmt.Errorf(`%s is no map: write it as {"a": 0.5, "b": 2} or a:0.5|b:2, with decimal points`, fault.Clip(text))
	}
	return entries, nil
}

// encodeWeighted encodes a field with job.Field.Weights.
func (e *Encoder) encodeWeighted(i int, f *schema.Field, c *Column, a arrow.Array) {
	c.Weights = make([]float32, 0, a.Len())
	entries := e.entriesOf(f, a)
	for r := range a.Len() {
		e.AddEntries(r, i, f, c, entries(r))
	}
	c.settle()
}

// AddEntries adds a row to the column of such a field. An entry whose number is null is left out.
func (e *Encoder) AddEntries(row, i int, f *schema.Field, c *Column, entries []spelling.Entry) {
	from := len(c.Keys)
	e.items = e.items[:0]
	weights := make([]float64, 0, len(entries))
	for _, entry := range entries {
		if key := e.TextKey(row, f, cells.UnsafeBytes(entry.Key)); !f.Without[key] && !math.IsNaN(entry.Number) {
			weight, _ := f.Weight(entry.Number) // AddItems refuses an infinite one
			e.items = append(e.items, key)
			weights = append(weights, float64(weight))
		}
	}
	e.AddItems(row, i, f, c, e.items, weights)
	c.Finish(f, from)
}
