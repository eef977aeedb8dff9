package model

import (
	"errors"
	"fmt"
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
)

var towersBlock = blockType{name: "towers", least: 2, most: 2, build: buildTowers,
	doc: "The last block of a [retrieval](retrieval.md) model. It scales the vectors of the user (the first input) and of the item (the second) to length 1."}

// VectorSizeMax bounds the vectors of the towers.
const VectorSizeMax = 1024

func buildTowers(b *site) (op, error) {
	user, item := b.sides[b.Inputs[0]], b.sides[b.Inputs[1]]
	switch {
	case user.item != "":
		return op{}, fmt.Errorf("the user's tower reads %q, which is a field of the item", user.item)
	case item.user != "":
		return op{}, fmt.Errorf("the item's tower reads %q, which the retrieval task does not list under item", item.user)
	case b.spec.Normalizes():
		return op{}, errors.New("batch normalization would leak between the records whose items are each other's negatives; use layer_norm")
	case b.in[0].width() > VectorSizeMax:
		return op{}, fmt.Errorf("its vectors can have at most %d numbers", VectorSizeMax)
	}
	b.err = sameWidths(b.in)
	return b.ends(b.part(concatBlock, Block{}, b.unit(b.in[0]), b.unit(b.in[1])))
}

// shortest is added to squared lengths. It keeps the gradient of a vector small that is still 0, as new rows may be.
const shortest = 1e-6

// unit scales a vector to length 1.
func (b *site) unit(x *value) *value {
	width := x.width()
	inverse := func(v []float32) float32 { return 1 / float32(math.Sqrt(float64(kernel.SumSquares(v)+shortest))) }
	return b.step(op{shape: flat(width), flops: 3 * width, wholeLanes: true,
		forward: func(c *call) []float32 {
			copy(c.result(), c.x[0])
			for i := range c.n {
				kernel.Scale(inverse(row(c.y, i, width)), row(c.y, i, width))
			}
			return c.y
		},
		backward: func(c *call) {
			copy(c.dx[0], c.dy)
			for i := range c.n {
				dx, y := row(c.dx[0], i, width), row(c.y, i, width)
				kernel.Axpy(-kernel.Dot(dx, y), y, dx)
				kernel.Scale(inverse(row(c.x[0], i, width)), dx)
			}
		},
		graph: func(g *onnx.Graph, _, x []onnx.Value) onnx.Value {
			return g.Do("Div", x[0], g.Do("Sqrt", g.Do("Add", g.RowSum(g.Do("Mul", x[0], x[0])), g.Scalar(shortest))))
		},
	}, x)
}

// Logits returns how many numbers a model computes for a sample.
func Logits(m Model) int { return networkOf(m).out.width() }
