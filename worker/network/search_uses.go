package network

import "github.com/fathom-train/fathom/compute/supernet"

// uses is a stage of the rows: it counts the samples that have the value of a row
// (job.UsesColumn), which rows are ranked by.
type uses struct {
	net *Network
	of  *super
	// above lets candidates be scored that drop rows: of every table those whose importance
	// is not above its number. nil: none is dropped.
	above []float32
}

func (c *uses) open(s *Slot, _ [][]float32, _ bool) {
	if c.above == nil {
		return
	}
	p := c.of
	for i := range s.tables {
		r := &s.tables[i]
		r.seen = append(r.seen[:len(r.seen)], r.values[len(r.seen):]...) // as they are, unless pruned
		for u := range r.unique.Keys {
			row := r.values[u*r.width : (u+1)*r.width]
			if !(p.norm.Importance(row[p.off:p.off+p.dim], row[r.width-supernet.Uses:]) > c.above[i]) {
				clear(r.seen[u*r.width+p.off:][:p.dim])
			}
		}
	}
}

// gradient sets the gradients of the counts, which they grow by.
func (c *uses) gradient(s *Slot, _ [][]float32) {
	next := make([]int, len(s.tables)) // occurrences so far
	count := func(sample, field int, _ []float32) {
		table := c.of.tables[field]
		r := &s.tables[table]
		g := r.grads[(int(r.unique.Index[next[table]])+1)*r.width-supernet.Uses:]
		g[0] -= supernet.UsesUnit
		if s.Data.Labels[sample] == 1 {
			g[1] -= supernet.UsesUnit
		}
		next[table]++
	}
	c.net.Plan.EachEvent(c.net.input, s.samples(), count)
	for i := range s.Data.N {
		for field := range s.Data.Fields {
			for range s.Data.Values(i, field) {
				count(i, field, nil)
			}
		}
	}
}
