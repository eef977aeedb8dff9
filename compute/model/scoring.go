package model

import (
	"slices"

	"github.com/fathom-train/fathom/compute/layer"
)

// Weights are the tensors that models with OnlyScores share.
type Weights = layer.Weights

// OnlyScores prepares a model for many Forward passes with the tensors p and no Backward. What all samples of a pass have
// in common is then computed once. The results stay bit-identical.
func OnlyScores(m Model, p [][]float32, packed Weights) {
	for _, b := range nodesOf(m) {
		b.scoring = true
		if b.scorer != nil {
			b.scorer.OnlyScores(p[b.firstParam:], packed)
		}
	}
}

// OnlyDimensions says which dimensions of the embeddings are used, [fields*width]; nil: all. The others are 0 in every
// sample, and their gradients mean nothing. Blocks that can leave them out are faster, with the same results.
func OnlyDimensions(m Model, used []bool) {
	for _, b := range nodesOf(m) {
		if b.onlyInputs != nil && b.inputs[0].column == Embedding {
			b.onlyInputs(used)
		}
	}
}

// score is the forward pass of a block after OnlyScores.
func (b *node) score() {
	c, shared := &b.call, b.call.n > 1 && len(b.inputs) > 0
	for i, in := range b.inputs {
		c.same[i] = in.same
		shared = shared && (in.same == in.width() || in.history != nil && len(in.history.spans) == 2)
	}
	if shared {
		b.scoreOnce()
		return
	}
	if b.scorer != nil {
		b.scorer.Same(c.same[0])
	}
	if b.out.data, b.out.same = b.forward(c), 0; b.same != nil {
		b.out.same = b.same(c)
	}
}

// scoreOnce computes the first sample, and repeats its result for the others.
func (b *node) scoreOnce() {
	c, n := &b.call, b.call.n
	for i, in := range b.inputs {
		if in.history == nil {
			c.x[i] = in.data[:in.width()]
		}
	}
	c.n = 1
	b.repeated = repeat(b.repeated, b.forward(c), n)
	b.out.data, b.out.same = b.repeated, b.width()
}

// repeat returns n copies of row in the memory of buf.
func repeat(buf, row []float32, n int) []float32 {
	buf = layer.Grow(buf, n*len(row))
	for at := copy(buf, row); at < len(buf); at *= 2 {
		copy(buf[at:], buf[:at])
	}
	return buf
}

// Activations returns how many numbers the inputs of a model and the results of its blocks have for one sample, with full histories.
func Activations(m Model) (numbers int) {
	net := networkOf(m)
	values := slices.Clone(net.sources)
	for _, b := range net.nodes {
		values = append(values, b.out)
	}
	for _, v := range values {
		if v.history != nil {
			numbers += v.history.Last * v.width()
		} else {
			numbers += v.width()
		}
	}
	return numbers
}
