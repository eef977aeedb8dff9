package network

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
)

// substitutes is a stage of the rows: those whose embedding the model sees as zero, because
// they were pruned or have no row any more, read as the table's row for others.
type substitutes struct{ plan *embedding.Plan }

// addSubstitutes adds them if a table has such a row.
func (net *Network) addSubstitutes() {
	if slices.ContainsFunc(net.Plan.Tables, func(of embedding.Table) bool { return of.OOV }) {
		net.ofRows = append(net.ofRows, substitutes{net.Plan})
	}
}

// embeddingAt is where the embedding stands in the rows of a table.
func embeddingAt(table *embedding.Table) (off, width int) {
	for _, c := range table.Columns {
		if c.Name == model.Embedding {
			return off, c.Width
		}
		off += c.Width
	}
	return off, 0
}

func (o substitutes) open(s *Slot, _ [][]float32, _ bool) {
	for i := range s.tables {
		r := &s.tables[i]
		if r.oov < 0 {
			continue
		}
		if len(r.seen) == 0 {
			r.seen = append(r.seen, r.values...)
		}
		off, width := embeddingAt(&o.plan.Tables[i])
		from := r.values[r.oov*r.width+off:][:width]
		r.replaced = r.replaced[:0]
		for u := range r.unique.Keys {
			to := r.seen[u*r.width+off:][:width]
			if u != r.oov && !slices.ContainsFunc(to, func(x float32) bool { return x != 0 }) {
				copy(to, from)
				r.replaced = append(r.replaced, u)
			}
		}
		r.unique.Counts[r.oov] = 1
		for _, u := range r.replaced {
			r.unique.Counts[r.oov] += r.unique.Counts[u]
		}
	}
}

// gradient lets the rows that were replaced keep their gradients: those of pruned rows
// decide whether they come back, and those of rows that are not there are dropped by the
// servers.
func (o substitutes) gradient(s *Slot, _ [][]float32) {
	for i := range s.tables {
		r := &s.tables[i]
		if r.oov < 0 {
			continue
		}
		off, width := embeddingAt(&o.plan.Tables[i])
		to := r.grads[r.oov*r.width+off:][:width]
		for _, u := range r.replaced {
			kernel.Add(to, r.grads[u*r.width+off:][:width])
		}
	}
}
