package model

import (
	"errors"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/onnx"
)

var (
	sumBlock = blockType{name: "sum", least: 1, most: blocksMax, joins: true, build: buildSum,
		doc: "The sum of all numbers of its input."}
	sumVectorsBlock = blockType{name: "sum_vectors", least: 1, most: blocksMax, events: mapsEvents, build: buildSumVectors,
		doc: "The element-wise sum of all vectors of its inputs."}
	addBlock = blockType{name: "add", least: 2, most: blocksMax, events: mapsEvents, build: buildAdd,
		doc: "The element-wise sum of its inputs."}
	multiplyBlock = blockType{name: "multiply", least: 2, most: 2, events: mapsEvents, build: buildMultiply,
		doc: "The element-wise product of two inputs."}
	dotBlock = blockType{name: "dot", least: 2, most: 2, build: buildDot,
		doc: "The dot product of two inputs."}
)

// sameWidths refuses inputs that cannot be combined element by element.
func sameWidths(in []*value) error {
	if slices.ContainsFunc(in, func(v *value) bool { return v.width() != in[0].width() }) {
		return errors.New("the sizes must be equal; a linear block can change one")
	}
	return nil
}

func leastSame(c *call) int { return slices.Min(c.same) }

func buildSum(b *site) (op, error) {
	l := &layer.Sum{Width: b.in[0].width()}
	return op{shape: flat(1), flops: l.Width,
		forward:  func(c *call) []float32 { l.Forward(c.result(), c.x[0]); return c.y },
		backward: func(c *call) { l.Backward(c.dx[0], c.dy) },
		graph:    func(g *onnx.Graph, _, x []onnx.Value) onnx.Value { return g.RowSum(x[0]) },
	}, nil
}

func buildAdd(b *site) (op, error) {
	return op{shape: b.in[0].shape, flops: (len(b.in) - 1) * b.in[0].width(), same: leastSame,
		forward: func(c *call) []float32 {
			copy(c.result(), c.x[0])
			for _, x := range c.x[1:] {
				kernel.Add(c.y, x)
			}
			return c.y
		},
		backward: func(c *call) {
			for _, dx := range c.dx {
				copy(dx, c.dy)
			}
		},
		graph: func(g *onnx.Graph, _, x []onnx.Value) onnx.Value {
			sum := x[0]
			for _, v := range x[1:] {
				sum = g.Do("Add", sum, v)
			}
			return sum
		},
	}, sameWidths(b.in)
}

func buildMultiply(b *site) (op, error) {
	return op{shape: b.in[0].shape, flops: b.in[0].width(), same: leastSame,
		forward: func(c *call) []float32 { kernel.Mul(c.result(), c.x[0], c.x[1]); return c.y },
		backward: func(c *call) {
			kernel.Mul(c.dx[0], c.dy, c.x[1])
			kernel.Mul(c.dx[1], c.dy, c.x[0])
		},
		graph: func(g *onnx.Graph, _, x []onnx.Value) onnx.Value { return g.Do("Mul", x...) },
	}, sameWidths(b.in)
}

func buildDot(b *site) (op, error) {
	width := b.in[0].width()
	return op{shape: flat(1), flops: 2 * width,
		forward: func(c *call) []float32 {
			for i := range c.result() {
				c.y[i] = kernel.Dot(row(c.x[0], i, width), row(c.x[1], i, width))
			}
			return c.y
		},
		backward: func(c *call) {
			for side, dx := range c.dx {
				copy(dx, c.x[1-side])
				for i, g := range c.dy {
					kernel.Scale(g, row(dx, i, width))
				}
			}
		},
		graph: func(g *onnx.Graph, _, x []onnx.Value) onnx.Value { return g.RowSum(g.Do("Mul", x...)) },
	}, sameWidths(b.in)
}

func buildSumVectors(b *site) (op, error) {
	if err := b.joinVectors(); err != nil {
		return op{}, err
	}
	in := b.in[0].shape
	if in.fields == 1 {
		return op{shape: in}, nil
	}
	var sample []int32 // of each vector
	return op{shape: flat(in.dim), flops: in.width(),
		forward: func(c *call) []float32 {
			for len(sample) < c.n*in.fields {
				sample = append(sample, int32(len(sample)/in.fields))
			}
			clear(c.result())
			kernel.ScatterRows(c.y, in.dim, c.x[0], in.dim, sample[:c.n*in.fields])
			return c.y
		},
		backward: func(c *call) { kernel.GatherRows(c.dx[0], in.dim, c.dy, in.dim, sample[:c.n*in.fields]) },
		graph: func(g *onnx.Graph, _, x []onnx.Value) onnx.Value {
			return g.Sum(g.Reshape(x[0], -1, in.fields, in.dim), 1)
		},
	}, nil
}
