package layer

import (
	"slices"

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
	// scoring says that no Backward follows, so all pieces use the beginning of the buffers.
	scoring bool
	// A pair is a sample with one of its events. In training, the pairs are the events.
	pieces  []pairPiece
	sample  []int32   // of each pair
	k, q    []float32 // the caller's
	ofQuery []float32 // [n, Dice.Width]

	product      []float32 // [pairs, Width]
	hidden, open []float32 // [pairs, Dice.Width]
	a, da        []float32 // [pairs]

	ofKeys, active []float32 // [pairs of a piece, Dice.Width]
	back           targetScratch
}

// pairPiece is the samples that go through several steps together, while their values are in a near cache.
type pairPiece struct {
	first, end int     // the samples
	sample     []int32 // of each pair
	at         int     // the first pair's row in the buffers
}

// of returns the piece's rows of a buffer.
func (c pairPiece) of(buffer []float32, width int) []float32 {
	return buffer[c.at*width:][:len(c.sample)*width]
}

// piecePairs is from how many pairs on a piece is complete. Fewer would not pay for the calls of the products.
const piecePairs = 256

// Params lists Wq, b, Wk, Wp, w and the tensors of Dice.
func (t *TargetAttention) Params(prefix string) []Param {
	h := t.Dice.Width
	matrix := func(name string) Param {
		return Param{Name: prefix + name, Shape: []int{h, t.Width}, Init: Xavier(3*t.Width, h)}
	}
	return append([]Param{matrix(".query"), {Name: prefix + ".shift", Shape: []int{h}}, matrix(".key"), matrix(".product"),
		{Name: prefix + ".score", Shape: []int{1, h}, Init: Xavier(h, 1)}}, t.Dice.Params(prefix+".dice")...)
}

// OnlyScores implements Scorer.
func (t *TargetAttention) OnlyScores([][]float32, Weights) { t.scoring = true }

// Same implements Scorer. The spans already tell whether the samples share their events.
func (t *TargetAttention) Same(int) {}

// Forward computes u [n, Width] from the events k and the candidates q [n, Width].
func (t *TargetAttention) Forward(p [][]float32, u, k, q []float32, spans Spans, train bool) {
	d, h := t.Width, t.Dice.Width
	n := len(q) / d
	t.spans, t.k, t.q = spans, k, q
	rows := t.cut(n)
	t.product = Grow(t.product, rows*d)
	t.hidden, t.open, t.a = Grow(t.hidden, rows*h), Grow(t.open, rows*h), Grow(t.a, rows)

	t.query.In, t.query.Out = d, h
	t.ofQuery = Grow(t.ofQuery, n*h)
	t.query.Forward(t.ofQuery, q, p[0], p[1], n)
	clear(u)
	if !train || t.Dice.Fixed || rows < 2 {
		t.Dice.assume(p[5:], t.hidden)
		for _, c := range t.pieces {
			t.hide(p, c)
			t.weigh(p, c, u)
		}
		return
	}
	for _, c := range t.pieces {
		t.hide(p, c)
	}
	t.Dice.observe(p[5:], t.hidden)
	for _, c := range t.pieces {
		t.weigh(p, c, u)
	}
}

// cut lists the pairs and the pieces of n samples, and returns how many rows the buffers need.
func (t *TargetAttention) cut(n int) (rows int) {
	pairs := t.spans.Rows()
	if t.spans.shared() {
		pairs *= n
	}
	t.sample = slices.Grow(t.sample[:0], pairs)
	t.pieces = t.pieces[:0]
	first, from := 0, 0
	for i := range n {
		for lo, hi := t.spans.Of(i); lo < hi; lo++ {
			t.sample = append(t.sample, int32(i))
		}
		if len(t.sample)-from < piecePairs && i < n-1 {
			continue
		}
		c := pairPiece{first: first, end: i + 1, sample: t.sample[from:]}
		if !t.scoring {
			c.at = from
		}
		if len(c.sample) > 0 {
			t.pieces = append(t.pieces, c)
		}
		rows = max(rows, c.at+len(c.sample))
		first = c.end
		from = len(t.sample)
	}
	return rows
}

// events returns the rows of k that a piece reads.
func (t *TargetAttention) events(c pairPiece) []float32 {
	lo, _ := t.spans.Of(c.first)
	_, hi := t.spans.Of(c.end - 1)
	return t.k[lo*t.Width : hi*t.Width]
}

// hide computes the input of Dice.
func (t *TargetAttention) hide(p [][]float32, c pairPiece) {
	d, h := t.Width, t.Dice.Width
	k := t.events(c)
	pairs, events := len(c.sample), len(k)/d
	if c.first == 0 || !t.spans.shared() {
		t.ofKeys = Grow(t.ofKeys, events*h)
		gemm.Gemm(false, true, events, h, d, k, d, p[2], d, t.ofKeys, h, false)
	}
	product, hidden := c.of(t.product, d), c.of(t.hidden, h)
	kernel.GatherRows(product, d, t.q, d, c.sample)
	kernel.GatherRows(hidden, h, t.ofQuery, h, c.sample)
	for at := 0; at < pairs; at += events { // once, unless the samples share their history
		part := product[at*d:][:len(k)]
		kernel.Mul(part, part, k)
		kernel.Add(hidden[at*h:][:len(t.ofKeys)], t.ofKeys)
	}
	gemm.Gemm(false, true, pairs, h, d, product, d, p[3], d, hidden, h, true)
}

// weigh computes the weights of the events, and adds their sums to u.
func (t *TargetAttention) weigh(p [][]float32, c pairPiece, u []float32) {
	d, h := t.Width, t.Dice.Width
	a := c.of(t.a, 1)
	t.active = Grow(t.active, len(a)*h)
	t.Dice.forward(t.active, c.of(t.open, h), c.of(t.hidden, h))
	gemm.Gemm(false, true, len(a), 1, h, t.active, h, p[4], h, a, 1, false)
	for i := c.first; i < c.end; i++ {
		lo, hi := t.spans.Of(i)
		if !t.Plain {
			Softmax(a[:hi-lo])
		}
		kernel.AddWeighted(u[i*d:][:d], a[:hi-lo], t.k[lo*d:])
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
