package model

import (
	"cmp"
	"errors"

	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
)

var (
	crossBlock = blockType{name: "cross", least: 1, most: blocksMax, joins: true, settings: "layers", build: buildCross,
		doc: "The cross layers of DCN, with one weight vector each."}
	crossV2Block = blockType{name: "cross_v2", least: 1, most: blocksMax, joins: true, settings: "layers low_rank experts", build: buildCrossV2,
		doc: "The cross layers of DCN V2, with one weight matrix each, or with `low_rank` a mixture of low-rank experts."}
)

// stack is the op of layers that have one input and keep their own result.
func stack(b *site, l interface {
	Params(prefix string) []Param
	Forward(p [][]float32, x []float32, n int) []float32
	Backward(p, dp [][]float32, dx, dy []float32)
	Graph(g *onnx.Graph, p []onnx.Value, x onnx.Value) onnx.Value
}, out shape) op {
	return op{shape: out, params: l.Params(b.Name),
		forward:  func(c *call) []float32 { return l.Forward(c.p, c.x[0], c.n) },
		backward: func(c *call) { l.Backward(c.p, c.dp, c.dx[0], c.dy) },
		graph:    func(g *onnx.Graph, p, x []onnx.Value) onnx.Value { return l.Graph(g, p, x[0]) },
		useBF16:  func() {}, // it is allowed, but the products are too small to gain from it
	}
}

func buildCross(b *site) (op, error) {
	return stack(b, &layer.CrossNet{Width: b.in[0].width(), Layers: cmp.Or(b.Layers, 1)}, b.in[0].shape), nil
}

func buildCrossV2(b *site) (op, error) {
	in, layers := b.in[0].shape, cmp.Or(b.Layers, 1)
	if b.LowRank > 0 {
		return stack(b, &layer.CrossMix{Width: in.width(), Layers: layers, Rank: b.LowRank, Experts: cmp.Or(b.Experts, 1)}, in), nil
	}
	if b.Experts > 0 {
		return op{}, errors.New("only a mixture has experts; set low_rank")
	}
	l := &layer.CrossNetV2{Width: in.width(), Layers: layers}
	o := stack(b, l, in)
	o.scorer, o.useBF16 = l, func() { l.BF16 = true }
	o.useInt8 = l.UseInt8
	return o, nil
}
