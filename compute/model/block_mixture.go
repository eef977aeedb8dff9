package model

import (
	"fmt"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
)

var mixtureBlock = blockType{name: "mixture", least: 2, most: blocksMax, build: buildMixture,
	doc: "A weighted mean of experts, as in MMoE. The first input has one number for each of the other inputs, and their softmax gives the weights."}

func buildMixture(b *site) (op, error) {
	experts, width := len(b.in)-1, b.in[1].width()
	if b.in[0].width() != experts {
		return op{}, fmt.Errorf("the first input needs one number for each of the %d experts", experts)
	}
	var weights []float32
	return op{shape: b.in[1].shape, flops: 2 * experts * width,
		forward: func(c *call) []float32 {
			weights = append(weights[:0], c.x[0]...)
			kernel.SoftmaxRows(weights, experts)
			clear(c.result())
			for i := range c.n {
				for e, w := range row(weights, i, experts) {
					kernel.Axpy(w, row(c.x[1+e], i, width), row(c.y, i, width))
				}
			}
			return c.y
		},
		backward: func(c *call) {
			for e, dx := range c.dx[1:] {
				copy(dx, c.dy)
				for i := range c.n {
					c.dx[0][i*experts+e] = kernel.Dot(row(c.dy, i, width), row(c.x[1+e], i, width))
					kernel.Scale(weights[i*experts+e], row(dx, i, width))
				}
			}
			kernel.SoftmaxRowsGrad(c.dx[0], weights, experts)
		},
		graph: func(g *onnx.Graph, _, x []onnx.Value) onnx.Value {
			w := g.Reshape(g.With("Softmax", onnx.Attrs{"axis": 1}, x[0]), -1, experts, 1)
			return g.Sum(g.Do("Mul", g.Reshape(g.With("Concat", onnx.Attrs{"axis": 1}, x[1:]...), -1, experts, width), w), 1)
		},
	}, sameWidths(b.in[1:])
}
