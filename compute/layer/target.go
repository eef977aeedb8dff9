package layer

import (
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/onnx"
)

// TargetAttention is the attention of DIN (Zhou et al. 2018). It weighs the events k of a history by a candidate q:
//
//	a = softmax over the events of w . Dice(Wq q + b + Wk k + Wp (q*k)),  u = sum of a k
//
// The paper's fourth input, q - k, adds nothing to what Wq and Wk can express.
type TargetAttention struct {
	// Width is that of q and k.
	Width int
	// Dice has the width of the hidden layer.
	Dice Dice
	// Plain leaves out the softmax, as the paper does.
	Plain bool

	query Linear
	spans Spans
	// A pair is a sample with one of its events. In training, the pairs are the events.
	sample                []int32
	k, q, product         []float32 // [pairs, Width]
	hidden, active, extra []float32 // [pairs, Dice.Width]
	ofQuery               []float32 // [n, Dice.Width]
	a, da                 []float32 // [pairs]
}

// Params lists Wq, b, Wk, Wp, w and the tensors of Dice.
func (t *TargetAttention) Params(prefix string) []Param {
	h := t.Dice.Width
	matrix := func(name string) Param {
		return Param{Name: prefix + name, Shape: []int{h, t.Width}, Init: Xavier(3*t.Width, h)}
	}
	return append([]Param{matrix(".query"), {Name: prefix + ".shift", Shape: []int{h}}, matrix(".key"), matrix(".product"),
		{Name: prefix + ".score", Shape: []int{1, h}, Init: Xavier(h, 1)}}, t.Dice.Params(prefix+".dice")...)
}

// Forward computes u [n, Width] from the events k and the candidates q [n, Width].
func (t *TargetAttention) Forward(p [][]float32, u, k, q []float32, spans Spans, train bool) {
	d, h, n := t.Width, t.Dice.Width, len(q)/t.Width
	t.query.In, t.query.Out, t.spans, t.k, t.sample = d, h, spans, k, t.sample[:0]
	for i := range n {
		for lo, hi := spans.Of(i); lo < hi; lo++ {
			t.sample = append(t.sample, int32(i))
		}
	}
	pairs, events := len(t.sample), len(k)/d
	t.q, t.product, t.hidden, t.extra = Grow(t.q, pairs*d), Grow(t.product, pairs*d), Grow(t.hidden, pairs*h), Grow(t.extra, pairs*h)
	t.ofQuery, t.a = Grow(t.ofQuery, n*h), Grow(t.a, pairs)
	t.query.Forward(t.ofQuery, q, p[0], p[1], n)
	kernel.GatherRows(t.q, d, q, d, t.sample)
	kernel.GatherRows(t.hidden, h, t.ofQuery, h, t.sample)
	gemm.Gemm(false, true, events, h, d, k, d, p[2], d, t.extra, h, false)
	for at := 0; at < pairs; at += events { // once, unless the samples share their history
		kernel.Mul(t.product[at*d:][:len(k)], t.q[at*d:][:len(k)], k)
		kernel.Add(t.hidden[at*h:][:events*h], t.extra[:events*h])
	}
	gemm.Gemm(false, true, pairs, h, d, t.product, d, p[3], d, t.hidden, h, true)
	t.active = t.Dice.Forward(p[5:], t.hidden, train)
	gemm.Gemm(false, true, pairs, 1, h, t.active, h, p[4], h, t.a, 1, false)
	clear(u)
	for i, a := 0, t.a; i < n; i++ {
		lo, hi := spans.Of(i)
		if !t.Plain {
			Softmax(a[:hi-lo])
		}
		AddWeighted(u[i*d:][:d], a[:hi-lo], k[lo*d:])
		a = a[hi-lo:]
	}
}

// Graph describes Forward for so many events of each sample.
func (t *TargetAttention) Graph(g *onnx.Graph, p []onnx.Value, k, q, mask onnx.Value, events int) onnx.Value {
	d, h := t.Width, t.Dice.Width
	keys := g.Reshape(k, -1, events, d)
	product := g.Reshape(g.Do("Mul", keys, g.Reshape(q, -1, 1, d)), -1, d)
	hidden := g.Reshape(g.Do("Add", g.MatMulT(k, p[2]), g.MatMulT(product, p[3])), -1, events, h)
	hidden = g.Reshape(g.Do("Add", hidden, g.Reshape(t.query.Graph(g, q, p[0], p[1]), -1, 1, h)), -1, h)
	a := g.Reshape(g.MatMulT(t.Dice.Graph(g, p[5:], hidden), p[4]), -1, events)
	if t.Plain {
		a = g.Do("Mul", a, mask)
	} else {
		a = MaskedSoftmax(g, a, mask)
	}
	return g.Sum(g.Do("Mul", keys, g.Reshape(a, -1, events, 1)), 1)
}

// Backward overwrites dp, dk and dq, given du. share is that of MLP.
func (t *TargetAttention) Backward(p, dp [][]float32, dk, dq, du []float32, share float32) {
	d, h, events := t.Width, t.Dice.Width, len(t.sample)
	t.da = Grow(t.da, events)
	clear(dk)
	for i := range len(du) / d {
		lo, hi := t.spans.Of(i)
		Dots(t.da[lo:hi], du[i*d:][:d], t.k[lo*d:])
		AddOuter(dk[lo*d:], t.a[lo:hi], du[i*d:][:d])
		if !t.Plain {
			SoftmaxGrad(t.da[lo:hi], t.a[lo:hi])
		}
	}
	dHidden, dProduct := t.extra, t.product
	gemm.Gemm(true, false, 1, h, events, t.da, 1, t.active, h, dp[4], h, false)
	gemm.Gemm(false, false, events, h, 1, t.da, 1, p[4], h, dHidden, h, false)
	t.Dice.Backward(dp[5:], dHidden, share)
	gemm.Gemm(true, false, h, d, events, dHidden, h, t.k, d, dp[2], d, false)
	gemm.Gemm(true, false, h, d, events, dHidden, h, t.product, d, dp[3], d, false)
	gemm.Gemm(false, false, events, d, h, dHidden, h, p[2], d, dk, d, true)
	gemm.Gemm(false, false, events, d, h, dHidden, h, p[3], d, dProduct, d, false)
	clear(t.ofQuery)
	kernel.ScatterRows(t.ofQuery, h, dHidden, h, t.sample)
	t.query.Backward(dq, dp[0], dp[1], t.ofQuery, p[0])
	kernel.Mul(t.q, t.q, dProduct)
	kernel.Add(dk, t.q)
	kernel.Mul(dProduct, dProduct, t.k)
	kernel.ScatterRows(dq, d, dProduct, d, t.sample)
}
