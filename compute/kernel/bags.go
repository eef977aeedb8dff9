package kernel

// Bags are weighted lists of rows. Bag i has the occurrences from Offsets[i] to before Offsets[i+1], and occurrence o is the
// row Index[o] times Weights[o].
type Bags struct {
	Indexed
	Offsets []int32
	Weights []float32
}

// Fast reports whether there is code that takes all bags at once. Sum and Spread need it.
func (b Bags) Fast(width int) bool { return b.Weights != nil && (width == 1 || Path() == AVX512) }

// Sum sets row i of out [bags, width] to the sum of bag i, in ascending order.
func (b Bags) Sum(out []float32, width int) {
	if width != 1 {
		if clear(out); b.check(out, width) {
			b.eachVector(sumBagsVector, out, width)
		}
		return
	}
	for i := range out {
		var sum float32
		if lo, hi := b.Offsets[i], b.Offsets[i+1]; lo < hi {
			sum = float32(b.Weights[lo] * b.Values[int(b.Index[lo])*b.Stride])
			for o := lo + 1; o < hi; o++ {
				sum += float32(b.Weights[o] * b.Values[int(b.Index[o])*b.Stride])
			}
		}
		out[i] = Canonical(sum)
	}
}

// Spread is the backward pass of Sum: it adds row i of x, times their weights, to the rows of bag i.
func (b Bags) Spread(x []float32, width int) {
	if width != 1 {
		if b.check(x, width) {
			b.eachVector(spreadBagsVector, x, width)
		}
		return
	}
	for i, v := range x {
		for o := b.Offsets[i]; o < b.Offsets[i+1]; o++ {
			to := &b.Values[int(b.Index[o])*b.Stride]
			*to = Canonical(*to + float32(b.Weights[o]*v))
		}
	}
}

// check panics unless all rows are there, and reports whether there are any.
func (b Bags) check(x []float32, width int) bool {
	check("Bags", len(x), (len(b.Offsets)-1)*width)
	lo, hi := b.Offsets[0], b.Offsets[len(b.Offsets)-1]
	if len(b.Weights[lo:hi]) == 0 {
		return false
	}
	checkIndex(b.Offsets, int(hi), 1, 0)
	checkIndex(b.Index[lo:hi], len(b.Values), b.Stride, width)
	return true
}

// eachVector calls a kernel for 16 columns at a time.
func (b Bags) eachVector(kernel func(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, mask int), x []float32, width int) {
	for j := 0; j < width; j += 16 {
		kernel(&x[j], width, &b.Values[j], b.Stride, &b.Index[0], &b.Offsets[0], &b.Weights[0], len(b.Offsets)-1, 1<<min(16, width-j)-1)
	}
}
