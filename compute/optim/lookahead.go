package optim

import "github.com/fathom-train/fathom/compute/kernel"

// A pipelined gradient arrives when the weights have moved on, and with momentum that delay makes them oscillate. So the
// weights are kept k steps ahead along the first moment m, where they will be by then (Nesterov's method, for k steps). They
// then move by m + k*(m - the m before), which is the usual update with 1+k times the share of the new gradient. Only the
// direction has that share; the stored moment keeps its own.

// looksAhead reports whether an update does so. A row that at most one record has read is seldom in the next batch.
func (o *moments) looksAhead(s Step) bool { return o.c.LookAhead > 0 && s.Count != 1 }

// lookingAhead returns the factors of such a direction.
func (f stepFactors) lookingAhead(steps float32) *stepFactors {
	beta1 := max(0, 1-float32((1+steps)*(1-f.Beta1)))
	f.Correct1 = float32(1 / (1 - float64(float64(beta1)*power(float64(f.Beta1), f.at.T-1))))
	f.Beta1, f.Rest1 = beta1, f.Rest1/(1-f.Beta1)*(1-beta1)
	return &f
}

// nextMoment computes the first moment that is to be stored, before the update changes w and m.
func (o *moments) nextMoment(w, m, g []float32, s Step) *[]float32 {
	f, next := o.plainFactors(s), o.directions.Get().(*[]float32)
	*next = append((*next)[:0], m...)
	kernel.Scale(f.Beta1, *next)
	kernel.Axpy(f.Rest1, g, *next)
	if f.Coupled != 0 {
		kernel.Axpy(f.Rest1*f.Coupled, w, *next)
	}
	return next
}

// shortMoment is nextMoment for a row, for which the calls would take longer than their work.
func (f *stepFactors) shortMoment(next, w, m, g []float32) {
	for i := range next {
		x := float32(f.Beta1*m[i]) + float32(f.Rest1*g[i])
		if f.Coupled != 0 {
			x += float32(float32(f.Rest1*f.Coupled) * w[i])
		}
		next[i] = kernel.Canonical(x)
	}
}

// storeMoment ends what nextMoment has begun.
func (o *moments) storeMoment(m []float32, next *[]float32) {
	copy(m, *next)
	o.directions.Put(next)
}
