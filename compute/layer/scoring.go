package layer

import "github.com/fathom-train/fathom/compute/gemm"

// Weights are those of networks that only score, by their first element, as products read them
// fastest. Networks with the same tensors share them.
type Weights map[*float32]*gemm.Packed

// Scorer is a layer that is faster when it only scores.
type Scorer interface {
	// OnlyScores prepares it for many Forward passes with the tensors p and no Backward.
	OnlyScores(p [][]float32, packed Weights)
	// Same says that the first inputs of the next Forward are the same in all samples.
	Same(inputs int)
}

// OnlyScores implements Scorer; p[0] is the weight.
func (l *Linear) OnlyScores(p [][]float32, packed Weights) {
	if l.BF16 {
		return // its operands are rounded for every product
	}
	w, tensor := p[0], &p[0][0]
	if r := l.narrowed; r != nil {
		r.w = r.cut(nil, w)
		l, w = &r.inner, r.w
	}
	if packed[tensor] == nil {
		packed[tensor] = gemm.Pack(l.Out, l.In, w)
	}
	l.packed = packed[tensor]
}

// Same implements Scorer.
func (l *Linear) Same(inputs int) { l.same = inputs }

// OnlyScores implements Scorer.
func (m *MLP) OnlyScores(p [][]float32, packed Weights) {
	for i := range m.hidden {
		m.norm[i].constant = true
		m.linear[i].OnlyScores(p[i*m.perHidden:], packed)
	}
}

// Same implements Scorer.
func (m *MLP) Same(inputs int) { m.linear[0].Same(inputs) }

// OnlyScores implements Scorer.
func (r *Residual) OnlyScores(p [][]float32, packed Weights) { r.lift.OnlyScores(p, packed) }

// Same implements Scorer.
func (r *Residual) Same(inputs int) { r.lift.Same(inputs) }

// OnlyScores implements Scorer.
func (r *Routed) OnlyScores(p [][]float32, packed Weights) {
	r.layers[0].units.OnlyScores(p[ofLinear:], packed)
}

// Same implements Scorer.
func (r *Routed) Same(inputs int) { r.layers[0].units.Same(inputs) }

// OnlyScores implements Scorer.
func (h *Headed) OnlyScores(p [][]float32, packed Weights) { h.tower.(Scorer).OnlyScores(p, packed) }

// Same implements Scorer.
func (h *Headed) Same(inputs int) { h.tower.(Scorer).Same(inputs) }

// OnlyScores implements Scorer.
func (c *CrossNetV2) OnlyScores(p [][]float32, packed Weights) {
	c.prepare()
	for l := range c.linear {
		c.linear[l].OnlyScores(p[2*l:], packed)
	}
}

// Same implements Scorer.
func (c *CrossNetV2) Same(inputs int) { c.linear[0].Same(inputs) }
