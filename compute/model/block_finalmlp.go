package model

import (
	"cmp"
	"fmt"

	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
)

var (
	gateBlock = blockType{name: "gate", least: 1, most: 2, settings: "hidden", build: buildGate,
		doc: "Multiplies each number of the first input by a factor between 0 and 2, which an MLP computes from the second input. Without one, the factors are the same for all records."}
	fusionBlock = blockType{name: "fusion", least: 2, most: 2, settings: "heads", build: buildFusion,
		doc: "A bilinear form of two inputs, as at the end of FinalMLP."}
)

func buildGate(b *site) (op, error) {
	in := b.in[0].shape
	if len(b.in) == 1 {
		return constantGate(b, in), nil
	}
	l := layer.NewGate(b.in[1].width(), b.Hidden, in.width())
	return op{shape: in, params: l.Params(b.Name),
		forward: func(c *call) []float32 {
			context := c.x[1]
			if width := b.in[1].width(); c.same[1] == width && c.n > 1 {
				context = context[:width]
			}
			return l.Forward(c.p, c.x[0], context, c.n, c.in.Train)
		},
		backward: func(c *call) { l.Backward(c.p, c.dp, c.dx[0], c.dx[1], c.dy) },
		graph:    func(g *onnx.Graph, p, x []onnx.Value) onnx.Value { return l.Graph(g, p, x[0], x[1]) },
		same: func(c *call) int {
			if c.same[1] < b.in[1].width() {
				return 0
			}
			return c.same[0]
		},
	}, nil
}

// constantGate is a gate whose context is its first tensor.
func constantGate(b *site, in shape) op {
	dim := b.spec.EmbeddingDim
	l := layer.NewGate(dim, b.Hidden, in.width())
	return op{shape: in, params: append([]Param{{Name: b.Name + ".context", Shape: []int{dim}}}, l.Params(b.Name)...), flops: 2 * in.width(), same: leastSame,
		forward:  func(c *call) []float32 { return l.Forward(c.p[1:], c.x[0], c.p[0], c.n, c.in.Train) },
		backward: func(c *call) { l.Backward(c.p[1:], c.dp[1:], c.dx[0], c.dp[0], c.dy) },
		graph: func(g *onnx.Graph, p, x []onnx.Value) onnx.Value {
			return l.Graph(g, p[1:], x[0], g.Reshape(p[0], 1, dim))
		},
	}
}

func buildFusion(b *site) (op, error) {
	l := &layer.Fusion{X: b.in[0].width(), Y: b.in[1].width(), Heads: cmp.Or(b.Heads, 1)}
	if l.X%l.Heads != 0 || l.Y%l.Heads != 0 {
		return op{}, fmt.Errorf("its %d heads must divide the sizes of both inputs", l.Heads)
	}
	return op{shape: flat(1), params: l.Params(b.Name),
		forward:  func(c *call) []float32 { l.Forward(c.p, c.result(), c.x[0], c.x[1]); return c.y },
		backward: func(c *call) { l.Backward(c.p, c.dp, c.dx[0], c.dx[1], c.dy) },
		graph:    func(g *onnx.Graph, p, x []onnx.Value) onnx.Value { return l.Graph(g, p, x[0], x[1]) },
	}, nil
}
