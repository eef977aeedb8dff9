package encode

import (
	"slices"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Column is one encoded field of a record batch.
type Column struct {
	// Keys has one element per row, or per occurrence when ends is not nil.
	Keys []shard.Key
	// Weights is nil when all are 1.
	Weights []float32
	// Ends is nil when every row has one value; else row r's occurrences end
	// at ends[r].
	Ends []int32

	// dict is not nil while codes stand for the keys: the place in the dictionary of the
	// value of every row.
	dict  *dictCache
	codes []int32
	// room is memory for weights, ownCodes for codes that are not those of the record batch.
	room     []float32
	ownCodes []int32
}

// clear empties the column.
func (c *Column) clear() { c.Keys, c.Weights, c.Ends, c.dict = c.Keys[:0], nil, nil, nil }

// WriteOut makes keys of codes.
func (c *Column) WriteOut() {
	if c.dict == nil {
		return
	}
	c.Keys = slices.Grow(c.Keys[:0], len(c.codes))[:len(c.codes)]
	for r, code := range c.codes {
		c.Keys[r] = c.dict.col.Keys[code]
	}
	c.dict = nil
}

// key returns that of an occurrence.
func (c *Column) key(at int) shard.Key {
	if c.dict != nil {
		return c.dict.col.Keys[c.codes[at]]
	}
	return c.Keys[at]
}

// rowsWith returns the numbers of the rows whose first value has the key. The result is in the memory of room, if that suffices.
func (c *Column) rowsWith(room []int32, key shard.Key, rows int) []int32 {
	if c.dict != nil && !slices.Contains(c.dict.col.Keys, key) {
		return room[:0]
	}
	room = slices.Grow(room[:0], rows)[:rows]
	n := 0
	for r := range room {
		at, _ := c.Span(r)
		if room[n] = int32(r); c.key(at) == key { // compiled without a branch
			n++
		}
	}
	return room[:n]
}

// Weight returns that of an occurrence.
func (c *Column) Weight(at int) float32 {
	if len(c.Weights) == 0 {
		return 1
	}
	return c.Weights[at]
}

// weighed makes room for the weights of n rows.
func (c *Column) weighed(n int) {
	c.room = slices.Grow(c.room[:0], n)[:n]
	c.Weights = c.room
}

// places writes the places of the values of some rows among the different ones of the
// field, step apart. The column has one value in every row.
func (c *Column) places(to []uint16, step int, rows []int32, met *distinct) {
	if c.dict == nil {
		for i, r := range rows {
			to[i*step] = met.place(c.Keys[r])
		}
		return
	}
	if !c.dict.repeats {
		c.dict.placeAll(to, step, rows, c.codes, met)
		return
	}
	placed, codes := c.dict.placed, c.codes
	for i, r := range rows {
		if p := placed[codes[r]]; p > 0 {
			to[i*step] = uint16(p - 1)
		} else {
			to[i*step] = c.dict.place(c.codes[r], met)
		}
	}
}

// Span returns the range of row r's occurrences.
func (c *Column) Span(r int) (lo, hi int) {
	if len(c.Ends) == 0 {
		return r, r + 1
	}
	if r > 0 {
		lo = int(c.Ends[r-1])
	}
	return lo, int(c.Ends[r])
}

// Finish ends a row of a column with several values per row, whose kept values
// start at from: no values is a missing value, and mean pooling divides by
// their number.
func (c *Column) Finish(f *schema.Field, from int) {
	n := len(c.Keys) - from
	if f.ValueWeight != 0 {
		for i := from; i < len(c.Keys); i++ {
			c.Weights[i] *= f.ValueWeight
		}
	}
	if n == 0 {
		c.Keys = append(c.Keys, f.Hash.Missing())
		c.Weights = append(c.Weights, 1)
		n = 1
	}
	if n > 1 && !f.Sum {
		for i := from; i < len(c.Keys); i++ {
			c.Weights[i] /= float32(n)
		}
	}
	c.Ends = append(c.Ends, int32(len(c.Keys)))
}

// repeat adds a row with the values of one that Finish has ended.
func (c *Column) repeat(row int) {
	lo, hi := c.Span(row)
	for at := lo; at < hi; at++ {
		c.Keys = append(c.Keys, c.Keys[at])
		c.Weights = append(c.Weights, c.Weights[at])
	}
	c.Ends = append(c.Ends, int32(len(c.Keys)))
}

// settle drops what a column with several values per row turned out not to
// need.
func (c *Column) settle() {
	if !slices.ContainsFunc(c.Weights, func(w float32) bool { return w != 1 }) {
		c.Weights = nil
	}
	if len(c.Keys) == len(c.Ends) {
		c.Ends = nil
	}
}

// One adds a row with one value.
func (c *Column) One(k shard.Key, weight float32) {
	if weight != 1 || len(c.Weights) > 0 {
		c.weigh()
		c.Weights = append(c.Weights, weight)
	}
	c.Keys = append(c.Keys, k)
	if len(c.Ends) > 0 {
		c.Ends = append(c.Ends, int32(len(c.Keys)))
	}
}

// Rows is how many rows the column has.
func (c *Column) Rows() int {
	if len(c.Ends) > 0 {
		return len(c.Ends)
	}
	return len(c.Keys)
}

// Several makes a column ready for a row with several values, and returns where they begin.
func (c *Column) Several() (from int) {
	c.weigh()
	if len(c.Ends) == 0 {
		for r := range c.Keys {
			c.Ends = append(c.Ends, int32(r+1))
		}
	}
	return len(c.Keys)
}

// weigh writes out the weights of the rows so far.
func (c *Column) weigh() {
	for len(c.Weights) < len(c.Keys) {
		c.Weights = append(c.Weights, 1)
	}
}
