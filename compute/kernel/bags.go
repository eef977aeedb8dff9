package kernel

// Bags are weighted lists of rows. Bag i has the occurrences from Offsets[i] to before Offsets[i+1], and occurrence o is the
// row Index[o] times Weights[o].
type Bags struct {
	Indexed
	Offsets []int32
	Weights []float32
}

// Fast reports whether there is code that takes all bags at once. Sum and Spread need it.
func (b Bags) Fast(width int) bool {
	return b.Weights != nil && (width == 1 || Path() == AVX512 || Path() == AVX2 && width >= vector)
}

// Sum sets row i of out [bags, width] to the sum of bag i, in ascending order.
func (b Bags) Sum(out []float32, width int) {
	if width != 1 {
		if clear(out); b.check(out, width) {
			b.eachVector(sumBagsVector, sumBagsPair, out, width)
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
			b.eachVector(spreadBagsVector, spreadBagsPair, x, width)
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

type bagsKernel func(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, columns int)

// eachVector calls the kernel for AVX-512 or that for AVX2, with up to 16 columns at a time.
func (b Bags) eachVector(masked, pair bagsKernel, x []float32, width int) {
	for j, n := 0, 0; j < width; j += n {
		n = min(2*vector, width-j)
		kernel, columns := masked, 1<<n-1
		if Path() == AVX2 {
			if rest := width - j - n; rest > 0 && rest < vector {
				n = vector
			}
			kernel, columns = pair, n
		}
		kernel(&x[j], width, &b.Values[j], b.Stride, &b.Index[0], &b.Offsets[0], &b.Weights[0], len(b.Offsets)-1, columns)
	}
}
