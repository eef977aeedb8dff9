package network

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/proto/job"
)

// thresholds is a stage of the rows, what those of a supernet are pruned by. Some of their numbers are
// shared by all rows of a table, in a tensor of the network, some are a row's own, in one
// more column of it. A hard threshold is the sum of both; soft ones are the sigmoids of
// either.
type thresholds struct {
	// rows describes the part of a table's rows that is pruned.
	rows func(values []float32, width int) supernet.Rows
	soft bool // see job.Soft
	// tensor is the id of the tensor, -1: there is none; shared is how many of its
	// numbers belong to one table.
	tensor, shared int
	// own is where a row has numbers of its own, ownWidth how many.
	own, ownWidth int
	norm          supernet.Norm
	weight        float32 // of the regulariser of hard ones

	// limits are the thresholds of one table's rows, or of one row, dLimits their
	// gradients; limit names each row's.
	limits, dLimits []float32
	limit           []int32
}

func newThresholds(spec *job.Pruning, net *Network, s *super) *thresholds {
	h := &thresholds{rows: s.rows, soft: spec.Kind == job.Soft, tensor: -1, shared: spec.Shared(s.dim), ownWidth: spec.Own(s.dim), norm: s.norm, weight: spec.Weight}
	for _, c := range net.columns {
		h.own += c.Width // its own numbers stand behind the model's columns
	}
	if h.shared > 0 {
		h.tensor = len(net.sizes)
		net.sizes, net.names = append(net.sizes, h.shared*len(net.Plan.Tables)), append(net.names, job.ThresholdTensor)
	}
	return h
}

// of are the numbers that the rows of a table share, of all in the tensor.
func (h *thresholds) of(all []float32, table int) []float32 {
	return all[h.shared*table : h.shared*(table+1)]
}

// ofRow are the numbers that a row has.
func (h *thresholds) ofRow(row []float32) []float32 { return row[h.own : h.own+h.ownWidth] }

func (h *thresholds) open(s *Slot, _ [][]float32, _ bool) {
	for i := range s.tables {
		r := &s.tables[i]
		r.seen = Grow(r.seen, len(r.values))
		copy(r.seen, r.values)
		in, out := h.rows(r.values, r.width), h.rows(r.seen, r.width)
		if h.soft {
			h.eachSoft(s, i, func(u int, limits []float32) { supernet.Soft(out.Row(u), in.Row(u), limits) })
			continue
		}
		h.findLimits(s, i)
		r.excess = Grow(r.excess, len(r.unique.Keys))
		supernet.Prune(out, in, h.limit, h.limits, h.norm, r.excess)
	}
}

// eachSoft calls f for every row of a table with its soft thresholds.
func (h *thresholds) eachSoft(s *Slot, table int, f func(row int, limits []float32)) {
	r := &s.tables[table]
	if h.tensor >= 0 {
		h.limits = Grow(h.limits, h.shared)
		kernel.SigmoidSlice(h.limits, h.of(s.Dense[h.tensor], table))
	}
	for u := range r.unique.Keys {
		f(u, h.softLimits(h.limits, r.values[u*r.width:]))
	}
}

// softLimits are the soft thresholds of a row under those of its table.
func (h *thresholds) softLimits(table, row []float32) []float32 {
	if h.tensor >= 0 {
		return table
	}
	h.limits = Grow(h.limits, h.ownWidth)
	kernel.SigmoidSlice(h.limits, h.ofRow(row))
	return h.limits
}

// findLimits sets the hard thresholds that the rows of a table are compared with.
func (h *thresholds) findLimits(s *Slot, table int) {
	r, n := &s.tables[table], len(s.tables[table].unique.Keys)
	shared := h.of(s.Dense[h.tensor], table)[0]
	h.limit = Grow(h.limit, n)
	clear(h.limit)
	h.limits = append(h.limits[:0], shared)
	if h.ownWidth == 0 {
		return
	}
	h.limits = Grow(h.limits, n)
	for u := range n {
		h.limit[u], h.limits[u] = int32(u), h.hardLimit(shared, r.values[u*r.width:])
	}
}

// hardLimit is the hard threshold of a row under that of its table.
func (h *thresholds) hardLimit(table float32, row []float32) float32 {
	for _, v := range h.ofRow(row) {
		table += v
	}
	return table
}

// keep reports whether a row of the embedding e is kept under the thresholds of its table.
// Soft ones leave of e what they leave.
func (h *thresholds) keep(table, row, e []float32) bool {
	if !h.soft {
		return h.norm.Keeps(e, h.hardLimit(table[0], row))
	}
	limits := h.softLimits(table, row)
	kept := supernet.Left(e, limits)
	supernet.Soft(e, e, limits)
	return kept
}

// instead is what pruned rows read as, nil: zeros. It also keeps the row that stands
// in for others from being taken for one that may be pruned.
func (h *thresholds) instead(r *tableRows) []float32 {
	if r.oov < 0 {
		return nil
	}
	r.excess[r.oov] = float32(math.Inf(1))
	return h.rows(r.values, r.width).Row(r.oov)
}

// gradient also sets those of the thresholds, to which their regulariser belongs.
func (h *thresholds) gradient(s *Slot, _ [][]float32) {
	var d []float32 // of the tensor
	if h.tensor >= 0 {
		d = s.DDense[h.tensor]
		clear(d)
	}
	for i := range s.tables {
		if h.soft {
			h.softGradient(s, i, d)
		} else {
			h.hardGradient(s, i, d)
		}
	}
	if !h.soft {
		supernet.Regularise(s.Dense[h.tensor], h.weight, float32(s.Data.N)/float32(s.BatchSize), d)
	}
}

// softGradient does it for the rows of one table.
func (h *thresholds) softGradient(s *Slot, table int, d []float32) {
	r := &s.tables[table]
	in, grads := h.rows(r.values, r.width), h.rows(r.grads, r.width)
	h.eachSoft(s, table, func(u int, limits []float32) {
		to := h.ofRow(r.grads[u*r.width:])
		if h.tensor >= 0 {
			to = h.of(d, table)
		}
		supernet.SoftBackward(grads.Row(u), in.Row(u), limits, to)
		if h.tensor < 0 {
			sigmoidGradient(to, limits)
		}
	})
	if h.tensor >= 0 {
		sigmoidGradient(h.of(d, table), h.limits)
	}
}

// sigmoidGradient turns the gradients of sigmoids, in place, into those of what they are of.
func sigmoidGradient(d, sigmoids []float32) {
	for i, v := range sigmoids {
		d[i] = float32(d[i] * float32(v*(1-v)))
	}
}

// hardGradient does it for the rows of one table.
func (h *thresholds) hardGradient(s *Slot, table int, d []float32) {
	r := &s.tables[table]
	h.findLimits(s, table)
	h.dLimits = Grow(h.dLimits, len(h.limits))
	clear(h.dLimits)
	supernet.PruneBackward(h.rows(r.grads, r.width), h.rows(r.values, r.width), h.limit, h.norm, r.excess, h.dLimits, h.instead(r))
	if h.ownWidth == 0 {
		d[table] = h.dLimits[0]
		return
	}
	for u, v := range h.dLimits {
		r.grads[u*r.width+h.own] = v
	}
}
