package request

import (
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
)

// modelColumns returns the columns of the model's fields for n records, from those that were read. What depends only on the
// context of a request is computed once.
func (v *Values) modelColumns(read []encode.Column, n int) []encode.Column {
	if v.derived == nil {
		return read
	}
	if v.columns == nil {
		v.columns = make([]encode.Column, len(v.derived.Fields))
	}
	for i := range v.columns {
		f, c := &v.derived.Fields[i], &v.columns[i]
		if f.Unchanged() {
			*c = read[f.From]
			continue
		}
		c.Keys, c.Weights, c.Ends = c.Keys[:0], c.Weights[:0], c.Ends[:0]
		if f.From < 0 {
			crossColumn(c, f, read, n)
			continue
		}
		from := &read[f.From]
		for r, k := range from.Keys {
			c.Keys, c.Weights = f.Append(c.Keys, c.Weights, k, from.Weight(r))
			c.Ends = append(c.Ends, int32(len(c.Keys)))
		}
		if len(c.Ends) == len(c.Keys) {
			c.Ends = c.Ends[:0]
		}
	}
	return v.columns
}

// crossColumn fills the empty column of a cross.
func crossColumn(c *encode.Column, f *derive.Field, read []encode.Column, n int) {
	c.Keys = append(c.Keys, f.Seed())
	for _, m := range f.Members {
		from := &read[m.From]
		if from.Rows() == 1 {
			k := m.Key(from.Keys, from.Weight(0))
			for r := range c.Keys {
				c.Keys[r] = derive.Mix(c.Keys[r], k)
			}
			continue
		}
		for len(c.Keys) < n {
			c.Keys = append(c.Keys, c.Keys[0])
		}
		for r := range n {
			lo, hi := from.Span(r)
			c.Keys[r] = derive.Mix(c.Keys[r], m.Key(from.Keys[lo:hi], from.Weight(lo)))
		}
	}
}
