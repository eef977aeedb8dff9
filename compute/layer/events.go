package layer

import (
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
)

// Spans says which rows of a matrix of events belong to each sample: those of sample i are Spans[i] to Spans[i+1], oldest
// first. There is no padding. A single span stands for all samples, which in scoring may share their history.
type Spans []int32

// Of returns the rows of a sample.
func (s Spans) Of(i int) (lo, hi int) {
	if s.shared() {
		i = 0
	}
	return int(s[i]), int(s[i+1])
}

func (s Spans) shared() bool { return len(s) == 2 }

// Rows is the number of events.
func (s Spans) Rows() int { return int(s[len(s)-1]) }

// Softmax replaces x, which may be empty, by its softmax.
func Softmax(x []float32) {
	if len(x) > 0 {
		kernel.SoftmaxRows(x, len(x))
	}
}

// SoftmaxGrad turns the gradient g of y = Softmax(x) into that of x.
func SoftmaxGrad(g, y []float32) {
	if len(y) > 0 {
		kernel.SoftmaxRowsGrad(g, y, len(y))
	}
}

// In a graph, every sample has the same number of events. A mask [n, events] is 1 for the real ones, which come first.

// MaskedSoftmax describes a Softmax over the real events, in the last dimension. Without any, all weights are 0.
func MaskedSoftmax(g *onnx.Graph, scores, mask onnx.Value) onnx.Value {
	scores = g.Do("Where", g.Do("Greater", mask, g.Scalar(0)), scores, g.Scalar(closed))
	return g.Do("Mul", g.With("Softmax", onnx.Attrs{"axis": -1}, scores), mask)
}
