package optim

import "github.com/fathom-train/fathom/compute/kernel"

// rowWise is moments with one second moment for all weights of a row, as in the partial row-wise Adam and LAMB of
// FBGEMM. It follows the mean of the squared gradients, and is the last slot.
type rowWise struct{ *moments }

// withMoments builds adam, adamw and lamb.
func withMoments(c Config) Optimizer {
	if c.RowWise {
		return rowWise{newMoments(c)}
	}
	return newMoments(c)
}

// HasMoments reports whether the optimizer has a first and a second moment, and so can be RowWise.
func (c Config) HasMoments() bool {
	d, _ := find(c.Name)
	return d.has("row_wise") && !c.Counts()
}

// Slots is one first moment for each weight, and the second moment.
func (o rowWise) Slots(n int) int { return n + min(n, 1) }

// Update implements Optimizer.
func (o rowWise) Update(w, slots, g []float32, s Step) {
	n := len(w)
	if n <= 1 {
		o.moments.Update(w, slots, g, s)
		return
	}
	checkLengths(n, n+1, slots, g)
	if o.looksAhead(s) {
		defer o.storeMoment(slots[:n], o.nextMoment(w, slots[:n], g, s))
	}
	f := *o.factors(s)
	var short [2 * shortLayer]float32
	room := short[:]
	if n > shortLayer {
		room = make([]float32, 2*n)
	}
	v := room[:n]
	slots[n] = spreadSecond(&f, v, slots[n], w, g)
	if n <= shortLayer && kernel.SIMD() {
		updateRow(&w[0], &slots[0], &v[0], &g[0], n, &f)
	} else {
		o.apply(&f, w, slots[:n], v, g, room[n:2*n])
	}
}

// Norms implements Layerwise.
func (o rowWise) Norms(w, slots, g []float32, s Step) (weight2, direction2 float32) {
	n, f := len(w), *o.factors(s)
	room := make([]float32, 3*n)
	u, m, v := room[:n], room[n:2*n], room[2*n:]
	copy(m, slots)
	spreadSecond(&f, v, slots[n], w, g)
	f.Direction(u, w, m, v, g)
	return kernel.SumSquares(w), kernel.SumSquares(u)
}

// spreadSecond returns the next second moment of a row and fills v with it. It changes f so that the kernels leave v as it is.
func spreadSecond(f *stepFactors, v []float32, second float32, w, g []float32) float32 {
	var squares float32
	for i, x := range g {
		x += float32(f.Coupled * w[i])
		squares += float32(x * x)
	}
	second = kernel.Canonical(float32(f.Beta2*second) + float32(f.Rest2*(squares/float32(len(g)))))
	for i := range v {
		v[i] = second
	}
	f.Beta2, f.Rest2 = 1, 0
	return second
}

// ConvertMoments copies the slots of n weights between an optimizer that is RowWise and the same one that is not.
func ConvertMoments(to, from []float32, n int) {
	copy(to, from[:n])
	var sum float32
	for _, v := range from[n:] {
		sum += v
	}
	for i := range to[n:] {
		to[n+i] = kernel.Canonical(sum / float32(len(from)-n))
	}
}
