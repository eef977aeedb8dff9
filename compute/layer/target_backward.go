package layer

import (
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
)

// targetScratch is what only the backward pass of TargetAttention needs.
type targetScratch struct {
	// weights has Wk and Wp side by side, so that one product gives the gradients of k and of q*k. Its rows are padded to
	// stride, which is whole tiles of that product.
	weights []float32 // [Dice.Width, stride]
	stride  int
	// The gradients of Wk and Wp are summed transposed, because the rows of the hidden layer fill tiles better than events do.
	dKey, dProduct []float32 // [Width, Dice.Width]

	// The rest has a row for each pair of a piece.
	dHidden, dBoth, q []float32
	ones              []float32
	counting          []int32
}

// Backward overwrites dp, dk and dq, given du. share is as in the type MLP.
func (t *TargetAttention) Backward(p, dp [][]float32, dk, dq, du []float32, share float32) {
	d, h, s := t.Width, t.Dice.Width, &t.back
	t.da = Grow(t.da, len(t.a))
	dice := t.Dice.beginSums(p[4], dp[4], dp[5])
	for _, c := range t.pieces {
		t.scoreGrad(c, du)
		dice.AddSums(c.of(t.da, 1), c.of(t.hidden, h), c.of(t.open, h))
	}
	t.Dice.closeSums(dp[6], dp[7], share)

	s.begin(p[2], p[3], d, h)
	clear(t.ofQuery) // from here on it is its own gradient
	for _, c := range t.pieces {
		s.fit(len(c.sample), d, h)
		dice.InputGrad(s.dHidden, c.of(t.da, 1), c.of(t.hidden, h), c.of(t.open, h))
		t.tensorGrads(c)
		t.eventGrads(c, dk, du)
	}
	transposeInto(dp[2], s.dKey, d, h)
	transposeInto(dp[3], s.dProduct, d, h)

	t.query.Backward(dq, dp[0], dp[1], t.ofQuery, p[0])
	for i := range len(dq) / d {
		lo, hi := t.spans.Of(i)
		kernel.AddWeighted(dq[i*d:][:d], s.ones[:hi-lo], t.product[lo*d:])
	}
}

// scoreGrad computes the gradients of the events' scores.
func (t *TargetAttention) scoreGrad(c pairPiece, du []float32) {
	d := t.Width
	for i := c.first; i < c.end; i++ {
		lo, hi := t.spans.Of(i)
		kernel.Dots(t.da[lo:hi], du[i*d:][:d], t.k[lo*d:])
		if !t.Plain {
			SoftmaxGrad(t.da[lo:hi], t.a[lo:hi])
		}
	}
}

// tensorGrads adds a piece to the gradients of Wk and Wp, and computes the gradients of its samples' rows in ofQuery.
func (t *TargetAttention) tensorGrads(c pairPiece) {
	d, h, s := t.Width, t.Dice.Width, &t.back
	gemm.Gemm(true, false, d, h, len(c.sample), t.events(c), d, s.dHidden, h, s.dKey, h, true)
	gemm.Gemm(true, false, d, h, len(c.sample), c.of(t.product, d), d, s.dHidden, h, s.dProduct, h, true)
	for i := c.first; i < c.end; i++ {
		lo, hi := t.spans.Of(i)
		kernel.SumRows(t.ofQuery[i*h:][:h], s.dHidden[(lo-c.at)*h:(hi-c.at)*h])
	}
}

// eventGrads computes a piece's rows of dk, and replaces its products by what they add to the gradient of q.
func (t *TargetAttention) eventGrads(c pairPiece, dk, du []float32) {
	d, h, s := t.Width, t.Dice.Width, &t.back
	rows := s.counting[:len(c.sample)]
	clear(s.dBoth)
	kernel.AxpyRows(kernel.Indexed{Values: s.dBoth, Stride: s.stride, Index: rows}, kernel.Indexed{Values: du, Stride: d, Index: c.sample}, d, c.of(t.a, 1))
	gemm.Gemm(false, false, len(rows), s.stride, h, s.dHidden, h, s.weights, s.stride, s.dBoth, s.stride, true)

	dEvents, dProduct := c.of(dk, d), c.of(t.product, d)
	kernel.GatherRows(dEvents, d, s.dBoth, s.stride, rows)
	kernel.GatherRows(dProduct, d, s.dBoth[d:], s.stride, rows)
	kernel.GatherRows(s.q, d, t.q, d, c.sample)
	kernel.Mul(s.q, s.q, dProduct)
	kernel.Add(dEvents, s.q)
	kernel.Mul(dProduct, dProduct, t.events(c))
}

// begin prepares a backward pass with the tensors Wk and Wp [h, d].
func (s *targetScratch) begin(key, product []float32, d, h int) {
	s.stride = (2*d + kernel.Line - 1) / kernel.Line * kernel.Line
	s.weights = Grow(s.weights, h*s.stride)
	CopyRows(s.weights, s.stride, key, d, d, h)
	CopyRows(s.weights[d:], s.stride, product, d, d, h)
	s.dKey, s.dProduct = Grow(s.dKey, d*h), Grow(s.dProduct, d*h)
	clear(s.dKey)
	clear(s.dProduct)
}

// fit makes room for the pairs of a piece.
func (s *targetScratch) fit(pairs, d, h int) {
	s.dHidden, s.dBoth, s.q = Grow(s.dHidden, pairs*h), Grow(s.dBoth, pairs*s.stride), Grow(s.q, pairs*d)
	for len(s.counting) < pairs {
		s.counting = append(s.counting, int32(len(s.counting)))
		s.ones = append(s.ones, 1)
	}
}

// transposeInto sets dst to the transpose of x [rows, columns].
func transposeInto(dst, x []float32, rows, columns int) {
	for i := range rows {
		for j, v := range x[i*columns:][:columns] {
			dst[j*rows+i] = v
		}
	}
}
