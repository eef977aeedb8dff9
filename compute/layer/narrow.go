package layer

// narrowed is a Linear without the inputs that are 0 in every sample. Products add their terms in the order of the
// inputs, and a term of 0 changes no sum, so the results are those of the whole layer.
type narrowed struct {
	inner Linear
	whole int // inputs of the layer
	spans []span
	// x [n, inner.In] and w [Out, inner.In] are the operands without the other inputs, dx and dw their gradients.
	x, w, dx, dw []float32
}

// span is a run of used inputs.
type span struct{ first, n int }

// OnlyInputs says that all inputs but the used ones are 0, and that their gradients are of no interest: Backward
// gives them 0. Nil takes it back. It must precede OnlyScores.
func (m *MLP) OnlyInputs(used []bool) {
	l, r := &m.linear[0], &m.narrowed
	r.whole, r.spans, r.inner = l.In, r.spans[:0], Linear{Out: l.Out}
	for i, is := range used {
		if !is {
			continue
		}
		if i == 0 || !used[i-1] {
			r.spans = append(r.spans, span{first: i})
		}
		r.spans[len(r.spans)-1].n++
		r.inner.In++
	}
	// Copies cost more than a few inputs save, and products in bfloat16 add their terms in pairs.
	if l.narrowed = nil; r.inner.In > 0 && 4*r.inner.In <= 3*l.In && !l.BF16 {
		l.narrowed = r
	}
}

// cut returns the used columns of src [rows, whole], in the memory of dst.
func (r *narrowed) cut(dst, src []float32) []float32 {
	dst = dst[:0]
	for ; len(src) > 0; src = src[r.whole:] {
		for _, s := range r.spans {
			dst = append(dst, src[s.first:s.first+s.n]...)
		}
	}
	return dst
}

// spread is the inverse of cut; the other columns become 0.
func (r *narrowed) spread(dst, src []float32) {
	for ; len(dst) > 0; dst = dst[r.whole:] {
		clear(dst[:r.whole])
		for _, s := range r.spans {
			src = src[copy(dst[s.first:s.first+s.n], src):]
		}
	}
}

// forward is that of the layer, whose first same inputs are equal in all samples.
func (r *narrowed) forward(y, x, w, b []float32, n, same int, relu bool) {
	if r.inner.packed == nil { // else the weights never change
		r.w = r.cut(r.w, w)
	}
	r.x, r.inner.same = r.cut(r.x, x), 0
	for _, s := range r.spans {
		r.inner.same += min(max(same-s.first, 0), s.n)
	}
	r.inner.forward(y, r.x, r.w, b, n, relu)
}

func (r *narrowed) backward(dx, dw, dy []float32) {
	r.dx, r.dw = Grow(r.dx, len(r.x)), Grow(r.dw, len(r.w))
	r.inner.backward(r.dx, r.dw, dy, r.w)
	r.spread(dw, r.dw)
	r.spread(dx, r.dx)
}
