package model

import (
	"cmp"
	"errors"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
)

var targetAttentionBlock = blockType{name: "target_attention", least: 2, most: 2, events: reducesEvents, settings: "attention_dim no_softmax", build: buildTargetAttention,
	doc: "The attention of DIN. It weighs the events of a history (the first input) by a candidate (the second). Its result is their sum u, u times the candidate, and ln(1 + their number)."}

func buildTargetAttention(b *site) (op, error) {
	events, candidate, err := b.candidate()
	if err != nil {
		return op{}, err
	}
	h, l := events.history, &layer.TargetAttention{Width: events.width(), Dice: layer.Dice{Width: cmp.Or(b.AttentionDim, 32), Fixed: b.spec.FixedBatchNorm}, Plain: b.NoSoftmax}
	u := b.step(op{shape: events.shape, reduces: true, params: l.Params(b.Name), scorer: l, flops: (4*h.Last + 2) * l.Width * (l.Dice.Width + 1),
		forward:  func(c *call) []float32 { l.Forward(c.p, c.result(), c.x[0], c.x[1], h.spans, c.in.Train); return c.y },
		backward: func(c *call) { l.Backward(c.p, c.dp, c.dx[0], c.dx[1], c.dy, c.in.Share) },
		graph:    func(g *onnx.Graph, p, x []onnx.Value) onnx.Value { return l.Graph(g, p, x[0], x[1], h.mask, h.Last) },
	}, events, candidate)
	length := b.step(op{shape: flat(1), reduces: true,
		forward: func(c *call) []float32 {
			for i := range c.result() {
				lo, hi := h.spans.Of(i)
				c.y[i] = kernel.Log1p(float32(hi - lo))
			}
			return c.y
		},
		graph: func(g *onnx.Graph, _, _ []onnx.Value) onnx.Value {
			return g.Do("Log", g.Do("Add", g.RowSum(h.mask), g.Scalar(1)))
		},
	})
	return b.ends(b.part(concatBlock, Block{}, u, b.part(multiplyBlock, Block{}, u, candidate), length))
}

// candidate returns the two inputs of a block that compares events with a candidate. What the candidate lacks at its end, such
// as an age, is a trained vector.
func (b *site) candidate() (events, candidate *value, err error) {
	events, candidate = b.in[0], b.in[1]
	switch lacks := events.width() - candidate.width(); {
	case lacks < 0:
		return nil, nil, errors.New("the candidate is wider than an event; give it the fields whose rows the history shares, in the same order")
	case lacks > 0:
		candidate = b.part(concatBlock, Block{}, candidate, b.part(biasBlock, Block{Name: "now", Outputs: lacks}))
	}
	return events, candidate, nil
}
