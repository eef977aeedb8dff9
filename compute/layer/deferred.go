package layer

import (
	"slices"

	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
)

// Deferred has what a backward pass over some consecutive samples of a lane would have added to the gradients of the tensors.
// These sums must go through the samples in their order. Without them, the parts of a lane can be computed at the same time.
type Deferred struct {
	first int // the place of the samples in their lane
	terms []term
}

// term is the gradient of a Linear over some samples. That of a bias has no inputs.
type term struct {
	in, out       int
	x, dy, dw, db []float32
	// bytes has x and dy if they were rounded.
	bytes *byteLinear
}

// Begin comes before the forward pass of samples that begin at a place in their lane.
func (d *Deferred) Begin(first int) {
	d.first = first
	d.terms = d.terms[:0]
}

// Bias defers db = the sum of the rows of dy.
func (d *Deferred) Bias(db, dy []float32) {
	d.terms = append(d.terms, term{out: len(db), dy: dy, db: db})
}

// Defer makes Backward leave the gradients of the tensors to d. It is not for layers with BF16.
func (l *Linear) Defer(d *Deferred) { l.deferred = d }

// Defer makes Backward leave the gradients of the tensors to d. It is not for batch normalization or BF16.
func (m *MLP) Defer(d *Deferred) {
	m.deferred = d
	for i := range m.linear {
		m.linear[i].Defer(d)
	}
}

// blockOutputs is the least number of outputs whose weight gradients make an efficient product.
const blockOutputs = 32

// DeferredSums appends tasks that overwrite the gradients of the tensors, given all parts of a lane in their order. The tasks may
// run at the same time, and are cut for so many threads. The large ones of the first layers come first.
func DeferredSums(tasks []func(), parts []*Deferred, threads int) []func() {
	weights := 1
	for _, t := range parts[0].terms {
		weights += t.in * t.out
	}
	for i, t := range slices.Backward(parts[0].terms) {
		blocks := (threads*t.in*t.out + weights/2) / weights
		blocks = max(1, min(blocks, t.out/blockOutputs))
		for b := 0; b < blocks && t.in > 0; b++ {
			from, to := b*strips(t.out)/blocks, (b+1)*strips(t.out)/blocks
			tasks = append(tasks, func() { sumWeights(parts, i, from, to) })
		}
	}
	return append(tasks, func() { sumBiases(parts) })
}

// sumWeights computes the weight gradients of a term, for the outputs in the strips [from, to).
func sumWeights(parts []*Deferred, term, from, to int) {
	for p, part := range parts {
		t := &part.terms[term]
		if t.bytes != nil {
			bytePass{byteLinear: t.bytes, result: t.dw, goesOn: p > 0}.weightStrips(from, to)
			continue
		}
		lo, hi := from*gemm.ByteStrip, min(to*gemm.ByteStrip, t.out)
		gemm.Gemm(true, false, hi-lo, t.in, len(t.x)/t.in, t.dy[lo:], t.out, t.x, t.in, t.dw[lo*t.in:], t.in, p > 0)
	}
}

func sumBiases(parts []*Deferred) {
	for i, t := range parts[0].terms {
		clear(t.db)
		for _, part := range parts {
			kernel.SumRows(t.db, part.terms[i].dy)
		}
	}
}
