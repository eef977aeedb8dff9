package layer

import (
	"fmt"

	"github.com/fathom-train/fathom/compute/onnx"
)

// Body is a network without its last layer: a Tower, Residual or Routed.
type Body interface {
	Params(prefix string) []Param
	Forward(p [][]float32, x []float32, n int, train bool, stream uint64) []float32
	Backward(p, dp [][]float32, dx, dy []float32, share float32)
	Graph(g *onnx.Graph, p []onnx.Value, x onnx.Value) onnx.Value
	Width() int
	UseBF16()
	UseInt8(*Int8)
}

// Headed is a Body with a Linear at its end, to one value per sample.
type Headed struct {
	tower  Body
	head   Linear
	layers int // of the tower
	at     int // where the tensors of the head begin
	dy     []float32
}

// NewHeaded adds a last layer to a tower with the given number of layers.
func NewHeaded(tower Body, layers int) *Headed {
	return &Headed{tower: tower, head: Linear{In: tower.Width(), Out: 1}, layers: layers, at: len(tower.Params(""))}
}

// UseBF16 is that of MLP.
func (h *Headed) UseBF16() { h.tower.UseBF16() }

// Params lists the tensors of the tower and of the head.
func (h *Headed) Params(prefix string) []Param {
	return append(h.tower.Params(prefix), LinearParams(fmt.Sprintf("%s.%d", prefix, h.layers), h.head.In, 1)...)
}

// Forward computes y [n] from x [n, in].
func (h *Headed) Forward(p [][]float32, y, x []float32, n int, train bool, stream uint64) {
	h.head.Forward(y, h.tower.Forward(p, x, n, train, stream), p[h.at], p[h.at+1], n)
}

// Graph describes Forward.
func (h *Headed) Graph(g *onnx.Graph, p []onnx.Value, x onnx.Value) onnx.Value {
	return h.head.Graph(g, h.tower.Graph(g, p, x), p[h.at], p[h.at+1])
}

// Backward overwrites dp and, unless dx is nil, dx [n, in], given dy [n] of the
// last Forward; share is as in the type MLP.
func (h *Headed) Backward(p, dp [][]float32, dx, dy []float32, share float32) {
	h.dy = Grow(h.dy, len(dy)*h.head.In)
	h.head.Backward(h.dy, dp[h.at], dp[h.at+1], dy, p[h.at])
	h.tower.Backward(p, dp, dx, h.dy, share)
}
