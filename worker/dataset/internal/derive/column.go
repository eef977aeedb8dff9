package derive

import (
	"slices"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
)

// Column has the values of one field of a model in the records of a block. Its memory is reused by Set.
//
// A quantile field has Bins and Positions, and nothing else. Any other has occurrences, at least one for each record.
type Column struct {
	// Keys has the key of each occurrence. With Index it has only the different ones, and is the block's own memory.
	Keys []shard.Key
	// Index has the place in Keys of each occurrence, or is empty.
	Index []int32
	// Starts has the first occurrence of each record, and then their number. It is empty if each record has one.
	Starts []int32
	// Weights is empty if all occurrences have the weight 1.
	Weights []float32

	Bins      *Bins[shard.Key]
	Positions []Position

	keys []shard.Key // the memory of Keys without Index
}

// Set fills the column with a field of a block. crosses is the plan's Crosses of that block. The plan may be nil.
func (c *Column) Set(p *Plan, field int, b, crosses *block.Block) {
	c.Bins = nil
	if p == nil {
		c.setRaw(b, field)
		return
	}
	f := &p.Fields[field]
	if f.From < 0 {
		c.setRaw(crosses, f.crossAt)
		return
	}
	c.setRaw(b, f.From)
	if f.Unchanged() {
		return
	}
	for len(c.Weights) < b.Rows {
		c.Weights = append(c.Weights, 1)
	}
	if f.deviation == 0 {
		c.setPositions(f)
		return
	}
	for r, x := range c.Weights {
		if c.keyOf(r) != f.missing {
			c.Weights[r] = f.standardized(x)
		} else {
			c.Weights[r] = 1
		}
	}
}

func (c *Column) keyOf(occurrence int) shard.Key {
	if len(c.Index) > 0 {
		return c.Keys[c.Index[occurrence]]
	}
	return c.Keys[occurrence]
}

// setRaw copies a field of a block as it was read.
func (c *Column) setRaw(b *block.Block, at int) {
	c.Index, c.Starts, c.Weights = c.Index[:0], c.Starts[:0], c.Weights[:0]
	if b.Index != nil {
		c.setIndexed(b, at)
		return
	}
	c.keys = c.keys[:0]
	for r := range b.Rows {
		lo, hi := b.Span(r, at)
		c.Starts = append(c.Starts, int32(len(c.keys)))
		for o := lo; o < hi; o++ {
			c.keys = append(c.keys, b.Keys[o])
			if b.Weights != nil {
				c.Weights = append(c.Weights, b.Weights[o])
			}
		}
	}
	c.Keys = c.keys
	c.Starts = append(c.Starts, int32(len(c.keys)))
	if len(c.keys) == b.Rows {
		c.Starts = c.Starts[:0]
	}
	if !slices.ContainsFunc(c.Weights, func(w float32) bool { return w != 1 }) {
		c.Weights = c.Weights[:0]
	}
}

func (c *Column) setIndexed(b *block.Block, at int) {
	c.Keys = b.Different(at)
	index := slices.Grow(c.Index, b.Rows)[:b.Rows]
	for r := range index {
		index[r] = int32(b.Index[r*b.Fields+at])
	}
	c.Index = index
	if weighted := slices.Index(b.Weighted, int32(at)); weighted >= 0 {
		weights := slices.Grow(c.Weights, b.Rows)[:b.Rows]
		for r := range weights {
			weights[r] = b.Weights[r*len(b.Weighted)+weighted]
		}
		c.Weights = weights
	}
}

// setPositions turns the raw numbers of a quantile field, which are its weights, into positions.
func (c *Column) setPositions(f *Field) {
	positions := slices.Grow(c.Positions[:0], len(c.Weights))[:len(c.Weights)]
	var numbers [binRows]float32
	var bins [binRows]int32
	for first := 0; first < len(positions); first += binRows {
		n := copy(numbers[:], c.Weights[first:])
		binAll(&bins, f.edges, &numbers)
		for i, x := range numbers[:n] {
			positions[first+i] = f.position(x, int(bins[i]))
			if c.keyOf(first+i) == f.missing {
				positions[first+i].Edge = -1
			}
		}
	}
	c.Bins, c.Positions = &f.values, positions
	c.Keys, c.Index, c.Weights = nil, c.Index[:0], c.Weights[:0]
}
