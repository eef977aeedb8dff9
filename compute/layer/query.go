package layer

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
)

// QueryAttention is multi-head attention with one query q for each sample, over its events x and perhaps one more token:
//
//	y_h = Wv_h (sum of a x),  a = softmax of (Wk_h^T q_h) . x / sqrt(Width/Heads)
//
// The projections of keys and values are moved to the query's side, so an event costs no matrix product. They need no bias: the
// softmax would cancel that of the keys, and the next layer has one.
type QueryAttention struct {
	Width, Heads int

	spans                  Spans
	x, q, token            []float32 // the caller's
	probe, mixed, gradient []float32 // [n, Heads, Width]
	a, da                  []float32 // by sample and head: the weights of its events, then that of the token
}

// Params lists Wk and Wv.
func (l *QueryAttention) Params(prefix string) []Param {
	shape, init := []int{l.Width, l.Width}, Xavier(l.Width, l.Width)
	return []Param{{Name: prefix + ".key", Shape: shape, Init: init}, {Name: prefix + ".value", Shape: shape, Init: init}}
}

func headScale(width, heads int) float32 { return 1 / float32(math.Sqrt(float64(width/heads))) }

// widen computes wide [n, Heads, Width] from each head's part of narrow [n, Width] and its rows of w.
func (l *QueryAttention) widen(wide, narrow, w []float32) {
	m, d := l.Width, l.Width/l.Heads
	for h := 0; h < l.Heads && len(narrow) > 0; h++ {
		gemm.Gemm(false, false, len(narrow)/m, m, d, narrow[h*d:], m, w[h*d*m:], m, wide[h*m:], l.Heads*m, false)
	}
}

// narrow is the transpose of widen.
func (l *QueryAttention) narrow(narrow, wide, w []float32) {
	m, d := l.Width, l.Width/l.Heads
	for h := 0; h < l.Heads && len(narrow) > 0; h++ {
		gemm.Gemm(false, true, len(narrow)/m, d, m, wide[h*m:], l.Heads*m, w[h*d*m:], m, narrow[h*d:], m, false)
	}
}

// weightGrad is the gradient of w in both.
func (l *QueryAttention) weightGrad(dw, narrow, wide []float32) {
	m, d := l.Width, l.Width/l.Heads
	clear(dw)
	for h := 0; h < l.Heads && len(narrow) > 0; h++ {
		gemm.Gemm(true, false, d, m, len(narrow)/m, narrow[h*d:], m, wide[h*m:], l.Heads*m, dw[h*d*m:], m, false)
	}
}

// Forward computes y [n, Width] from the events x, the queries q [n, Width] and the tokens, which are like q or empty.
func (l *QueryAttention) Forward(p [][]float32, y, x, q, token []float32, spans Spans) {
	m, own := l.Width, min(len(token), 1)
	l.spans, l.x, l.q, l.token, l.a = spans, x, q, token, l.a[:0]
	l.probe, l.mixed = Grow(l.probe, len(q)*l.Heads), Grow(l.mixed, len(q)*l.Heads)
	l.widen(l.probe, q, p[0])
	kernel.Scale(headScale(m, l.Heads), l.probe)
	clear(l.mixed)
	for at := range len(l.probe) / m {
		i := at / l.Heads
		lo, hi := spans.Of(i)
		from, n := len(l.a), hi-lo
		l.a = slices.Grow(l.a, n+own)[:from+n+own]
		a, probe, mixed := l.a[from:], l.probe[at*m:][:m], l.mixed[at*m:][:m]
		kernel.Dots(a[:n], probe, x[lo*m:])
		kernel.Dots(a[n:], probe, token[own*i*m:])
		Softmax(a)
		kernel.AddWeighted(mixed, a[:n], x[lo*m:])
		kernel.AddWeighted(mixed, a[n:], token[own*i*m:])
	}
	l.narrow(y, l.mixed, p[1])
}

// Graph describes Forward for so many events of each sample. token may be empty.
func (l *QueryAttention) Graph(g *onnx.Graph, p []onnx.Value, x, q, token, mask onnx.Value, events int) onnx.Value {
	if token != "" {
		x = g.Reshape(g.With("Concat", onnx.Attrs{"axis": 1}, g.Reshape(x, -1, events*l.Width), token), -1, l.Width)
		mask, events = g.With("Pad", nil, mask, g.Ints(0, 0, 0, 1), g.Reshape(g.Scalar(1))), events+1
	}
	return attentionGraph(g, q, g.MatMulT(x, p[0]), g.MatMulT(x, p[1]), g.Reshape(mask, -1, 1, 1, events), 1, events, l.Width, l.Heads)
}

// attentionGraph describes multi-head attention with so many queries and keys for each sample.
func attentionGraph(g *onnx.Graph, q, k, v, mask onnx.Value, queries, keys, width, heads int) onnx.Value {
	split := func(x onnx.Value, rows int, order ...int) onnx.Value {
		return g.With("Transpose", onnx.Attrs{"perm": order}, g.Reshape(x, -1, rows, heads, width/heads))
	}
	scores := g.Do("Mul", g.Do("MatMul", split(q, queries, 0, 2, 1, 3), split(k, keys, 0, 2, 3, 1)), g.Scalar(headScale(width, heads)))
	y := g.Do("MatMul", MaskedSoftmax(g, scores, mask), split(v, keys, 0, 2, 1, 3))
	return g.Reshape(g.With("Transpose", onnx.Attrs{"perm": []int{0, 2, 1, 3}}, y), -1, width)
}

// Backward overwrites dp, dx, dq and dToken, given dy.
func (l *QueryAttention) Backward(p, dp [][]float32, dx, dq, dToken, dy []float32) {
	m, own := l.Width, min(len(l.token), 1)
	l.gradient = Grow(l.gradient, len(l.mixed))
	l.weightGrad(dp[1], dy, l.mixed)
	l.widen(l.gradient, dy, p[1])
	clear(dx)
	clear(dToken)
	for at, rest := 0, l.a; at < len(l.probe)/m; at++ {
		i := at / l.Heads
		lo, hi := l.spans.Of(i)
		n := hi - lo
		a, probe, g := rest[:n+own], l.probe[at*m:][:m], l.gradient[at*m:][:m]
		rest, l.da = rest[len(a):], Grow(l.da, len(a))
		kernel.Dots(l.da[:n], g, l.x[lo*m:])
		kernel.Dots(l.da[n:], g, l.token[own*i*m:])
		SoftmaxGrad(l.da, a)
		kernel.AddOuter(dx[lo*m:], a[:n], g)
		kernel.AddOuter(dx[lo*m:], l.da[:n], probe)
		kernel.AddOuter(dToken[own*i*m:], a[n:], g)
		kernel.AddOuter(dToken[own*i*m:], l.da[n:], probe)
		clear(g) // from here on it is the gradient of the probe
		kernel.AddWeighted(g, l.da[:n], l.x[lo*m:])
		kernel.AddWeighted(g, l.da[n:], l.token[own*i*m:])
	}
	kernel.Scale(headScale(m, l.Heads), l.gradient)
	l.weightGrad(dp[0], l.q, l.gradient)
	l.narrow(dq, l.gradient, p[0])
}
