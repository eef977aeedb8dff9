package optim

import (
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Behind is a row that has missed the steps after Last.
type Behind struct {
	Weights, Slots []float32
	Last           uint64
}

var idleRoom = sync.Pool{New: func() any { return new([]float32) }}

// Idle updates rows with a gradient of zero for the steps that they have missed, up to a step. The rows are equally wide and
// sorted by Last. rate returns the Rate of a step.
//
// The bits are those of calling Update. But each such call waits for the square roots and divisions of the one before, so
// Adam and LAMB take all rows through a step together, as one long vector.
func Idle(o Optimizer, rows []Behind, to uint64, rate func(step uint64) float32) {
	if len(rows) == 0 {
		return
	}
	n := len(rows[0].Weights)
	// Padding the rows to a whole number of vectors keeps the kernels out of their scalar ends.
	const vector = 16
	size := len(rows)*n + vector
	room := idleRoom.Get().(*[]float32)
	defer idleRoom.Put(room)
	*room = slices.Grow((*room)[:0], 6*size)[:6*size]
	clear(*room)
	part := func(i int) []float32 { return (*room)[i*size:][:size] }
	w, m, v, average, u, zeros := part(0), part(1), part(2), part(3), part(4), part(5)

	outer := averaging{Optimizer: o}
	if a, ok := o.(averagingLayer); ok {
		outer = a.averaging
	}
	inner, ok := outer.Optimizer.(*moments)
	if !ok || n == 0 {
		for _, r := range rows {
			for at := r.Last + 1; at <= to; at++ {
				o.Update(r.Weights, r.Slots, zeros[:n], Step{T: at, Rate: rate(at), Count: 1})
			}
		}
		return
	}
	joined := 0
	for at := rows[0].Last + 1; at <= to; at++ {
		for ; joined < len(rows) && rows[joined].Last < at; joined++ {
			r, i := rows[joined], joined*n
			copy(w[i:], r.Weights)
			copy(m[i:], r.Slots[:n])
			copy(v[i:], r.Slots[n:2*n])
			copy(average[i:], r.Slots[2*n:])
		}
		end, padded := joined*n, (joined*n+vector-1)&^(vector-1)
		f := inner.plainFactors(Step{T: at, Rate: rate(at)})
		if outer.period > 0 {
			outer.before(w[:end], average[:end], at)
		}
		f.Direction(u[:padded], w[:padded], m[:padded], v[:padded], zeros[:padded])
		inner.moveRows(f, w[:end], u[:end], n)
		if outer.period > 0 {
			outer.after(w[:end], average[:end], at)
		}
	}
	for i, r := range rows[:joined] {
		copy(r.Weights, w[i*n:])
		copy(r.Slots[:n], m[i*n:])
		copy(r.Slots[n:2*n], v[i*n:])
		copy(r.Slots[2*n:], average[i*n:])
	}
}

// moveRows is move for rows of n weights. With a trust floor, a direction of the usual size has the greatest trust ratio
// whatever the weights are, so only the other rows need their norms.
func (o *moments) moveRows(f *stepFactors, w, u []float32, n int) {
	if f.layerwise == 0 {
		kernel.Axpy(-f.rate, u, w)
		return
	}
	const least, most = 1e-18, 1e12 // so that a sum of squares is neither 0 nor infinite
	greatest := min(0.99*f.floor/f.most/sqrt(float32(n)), most)
	for len(w) > 0 {
		usual := 0
		if greatest > least {
			usual = leadingWithin(u, least, greatest) / n * n
		}
		if kernel.Axpy(-(f.rate * f.most), u[:usual], w[:usual]); usual == len(w) {
			return
		}
		o.move(f, w[usual:usual+n], u[usual:usual+n])
		w, u = w[usual+n:], u[usual+n:]
	}
}

// leadingWithin counts the first elements that are 0, or whose magnitude is between two positive bounds.
func leadingWithin(x []float32, least, greatest float32) int {
	lo, hi := math.Float32bits(least)<<1, math.Float32bits(greatest)<<1 // without the sign
	i := 0
	if kernel.SIMD() {
		i = withinVector(x, lo, hi)
	}
	for ; i < len(x); i++ {
		if b := math.Float32bits(x[i]) << 1; b-lo > hi-lo && b != 0 {
			return i
		}
	}
	return len(x)
}
