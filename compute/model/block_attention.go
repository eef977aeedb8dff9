package model

import (
	"cmp"
	"fmt"

	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/compute/parallel"
)

var (
	selfAttentionBlock = blockType{name: "self_attention", least: 1, most: blocksMax, build: ofVectors(buildSelfAttention),
		settings: "attention_dim heads residual scale layer_norm norm_placement dropout",
		doc:      "One layer of AutoInt, in which every vector attends to all vectors."}
	attentionPoolBlock = blockType{name: "attention_pool", least: 1, most: blocksMax, build: ofVectors(buildAttentionPool),
		settings: "attention_dim dropout output_dropout",
		doc:      "The sum of the element-wise products of all pairs of vectors, weighted by attention, as in AFM."}
)

func buildSelfAttention(b *site, in shape) (op, error) {
	l := &layer.SelfAttention{Fields: in.fields, In: in.dim, Out: cmp.Or(b.AttentionDim, in.dim), Heads: cmp.Or(b.Heads, 1),
		Residual: b.Residual, Scale: b.Scale, Norm: b.LayerNorm, Peri: b.NormPlacement == PeriNorm, Rate: b.Dropout}
	switch {
	case l.Out%l.Heads != 0:
		return op{}, fmt.Errorf("%d heads do not divide the attention_dim of %d", l.Heads, l.Out)
	case b.NormPlacement != "" && !(l.Peri && l.Norm):
		return op{}, fmt.Errorf("its norm_placement can only be %s, together with layer_norm", PeriNorm)
	}
	params, stream := l.Params(b.Name), b.stream(false)
	o := op{shape: shape{in.fields, l.Out}, params: params, flops: 2 * in.fields * (weightsOf(params) + 2*in.fields*l.Out),
		forward:  func(c *call) []float32 { return l.Forward(c.p, c.x[0], c.n, c.in.Train, c.stream(stream)) },
		backward: func(c *call) { l.Backward(c.p, c.dp, c.dx[0], c.dy) },
		graph:    func(g *onnx.Graph, p, x []onnx.Value) onnx.Value { return l.Graph(g, p, x[0]) },
	}
	if b.Dropout == 0 { // which elements are dropped depends on their place in the lane
		o.goOn, o.pieceSamples = l.Continue, func() int { return 2 * parallel.Threads() * l.PieceSize() }
	}
	return o, nil
}

func buildAttentionPool(b *site, in shape) (op, error) {
	l := &layer.AttentionPool{Fields: in.fields, Dim: in.dim, Width: cmp.Or(b.AttentionDim, in.dim), WeightRate: b.Dropout, PoolRate: b.OutputDropout}
	params, stream := l.Params(b.Name), b.stream(true)
	return op{shape: flat(in.dim), params: params, flops: l.Pairs() * (2*weightsOf(params) + 3*in.dim),
		forward:  func(c *call) []float32 { return l.Forward(c.p, c.x[0], c.n, c.in.Train, c.stream(stream)) },
		backward: func(c *call) { l.Backward(c.p, c.dp, c.dx[0], c.dy) },
		graph:    func(g *onnx.Graph, p, x []onnx.Value) onnx.Value { return l.Graph(g, p, x[0]) },
	}, nil
}
