package layer

import (
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
)

// CausalAttention is multi-head attention in which every event sees itself and the earlier ones of its sample. It has no
// tensors: its inputs are the queries, keys and values, [events, Width] each.
type CausalAttention struct {
	Width, Heads int

	spans   Spans
	q, k, v []float32 // the caller's
	a, da   []float32 // by sample and head: a square of weights
}

// each calls f for every head of every sample that has events: with their number, where the head begins, and its weights.
func (l *CausalAttention) each(f func(n, at int, a []float32)) {
	rest := l.a
	for i := range len(l.spans) - 1 {
		lo, hi := l.spans.Of(i)
		for h, n := 0, hi-lo; h < l.Heads && n > 0; h++ {
			f(n, lo*l.Width+h*l.Width/l.Heads, rest[:n*n])
			rest = rest[n*n:]
		}
	}
}

// Forward computes y [events, Width].
func (l *CausalAttention) Forward(y, q, k, v []float32, spans Spans) {
	m, d, size := l.Width, l.Width/l.Heads, 0
	for i := range len(spans) - 1 {
		lo, hi := spans.Of(i)
		size += l.Heads * (hi - lo) * (hi - lo)
	}
	l.spans, l.q, l.k, l.v, l.a = spans, q, k, v, Grow(l.a, size)
	l.each(func(n, at int, a []float32) {
		gemm.Gemm(false, true, n, n, d, q[at:], m, k[at:], m, a, n, false)
		kernel.Scale(headScale(m, l.Heads), a)
		for j := range n {
			Softmax(a[j*n:][:j+1])
			clear(a[j*n:][j+1 : n])
		}
		gemm.Gemm(false, false, n, d, n, a, n, v[at:], m, y[at:], m, false)
	})
}

// Graph describes Forward for so many events of each sample. The padding comes last, so no real event sees it.
func (l *CausalAttention) Graph(g *onnx.Graph, q, k, v onnx.Value, events int) onnx.Value {
	sees := make([]float32, events*events)
	for i := range sees {
		if i%events <= i/events {
			sees[i] = 1
		}
	}
	return attentionGraph(g, q, k, v, onnx.Numbers(g, sees, events, events), events, events, l.Width, l.Heads)
}

// Backward overwrites dq, dk and dv, given dy.
func (l *CausalAttention) Backward(dq, dk, dv, dy []float32) {
	m, d := l.Width, l.Width/l.Heads
	l.each(func(n, at int, a []float32) {
		l.da = Grow(l.da, n*n)
		gemm.Gemm(true, false, n, d, n, a, n, dy[at:], m, dv[at:], m, false)
		gemm.Gemm(false, true, n, n, d, dy[at:], m, l.v[at:], m, l.da, n, false)
		kernel.SoftmaxRowsGrad(l.da, a, n)
		kernel.Scale(headScale(m, l.Heads), l.da)
		gemm.Gemm(false, false, n, d, n, l.da, n, l.k[at:], m, dq[at:], m, false)
		gemm.Gemm(true, false, n, d, n, l.da, n, l.q[at:], m, dk[at:], m, false)
	})
}
