package optim

import (
	"math"
	"runtime"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Behind is a row that has missed the steps after Last.
type Behind struct {
	Weights, Slots []float32
	Last           uint64
}

// abreast is how many rows form a group. Their elements are interleaved, so that each row has one place in a vector, and
// what is decided per row takes no work across a vector.
const abreast = 8

var idleRoom = sync.Pool{New: func() any { return new([]float32) }}

// Idle updates rows with a gradient of zero for the steps that they have missed, up to a step. The rows are equally wide and
// sorted by Last. rate returns the Rate of a step.
//
// The bits are those of calling Update. But each such call waits for the square roots and divisions of the one before, so
// Adam and LAMB take all rows through a step together.
func Idle(o Optimizer, rows []Behind, to uint64, rate func(step uint64) float32) {
	if len(rows) == 0 {
		return
	}
	n := len(rows[0].Weights)
	group := abreast * n
	size := (len(rows) + abreast - 1) / abreast * group
	room := idleRoom.Get().(*[]float32)
	defer idleRoom.Put(room)
	*room = slices.Grow((*room)[:0], 4*size+2*group)[:4*size+2*group]
	clear(*room)
	part := func(i int) []float32 { return (*room)[i*size:][:size] }
	w, m, v, average, u, zeros := part(0), part(1), part(2), part(3), (*room)[4*size:][:group], (*room)[4*size+group:]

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
	// elements calls f for the weights and each slot of a row, with their places in its group.
	elements := func(i int, f func(own, interleaved []float32)) {
		r, at := &rows[i], i/abreast*group+i%abreast
		f(r.Weights, w[at:])
		f(r.Slots[:n], m[at:])
		f(r.Slots[n:2*n], v[at:])
		f(r.Slots[2*n:], average[at:])
	}
	joined, f := 0, inner.constant
	greatest := uint32(math.MaxInt32)
	if f.layerwise != 0 {
		greatest = magnitude(f.usual / sqrt(float32(n)))
	}
	for at := rows[0].Last + 1; at <= to; at++ {
		for ; joined < len(rows) && rows[joined].Last < at; joined++ {
			elements(joined, interleave)
		}
		end := (joined + abreast - 1) / abreast * group
		inner.setStep(&f, at, rate(at))
		if outer.period > 0 {
			outer.before(w[:end], average[:end], at)
		}
		for i := 0; i < end; i += group {
			if runtime.GOARCH != "amd64" || !kernel.SIMD() {
				f.Direction(u, w[i:i+group], m[i:i+group], v[i:i+group], zeros)
			} else if i += idleVector(&u[0], &w[i], &m[i], &v[i], group, end-i, &f, f.usualRate(), greatest); i == end {
				break
			}
			inner.moveGroup(&f, w[i:i+group], u, greatest)
		}
		if outer.period > 0 {
			outer.after(w[:end], average[:end], at)
		}
	}
	for i := range joined {
		elements(i, extract)
	}
}

func interleave(own, interleaved []float32) {
	for j, x := range own {
		interleaved[j*abreast] = x
	}
}

func extract(own, interleaved []float32) {
	for j := range own {
		own[j] = kernel.Canonical(interleaved[j*abreast])
	}
}

// moveGroup is move for a group of rows. Only those need their norms whose direction has an element above greatest, which
// is the bits of a magnitude.
func (o *moments) moveGroup(f *stepFactors, w, u []float32, greatest uint32) {
	if f.layerwise == 0 {
		kernel.Axpy(-f.rate, u, w)
		return
	}
	var short [shortLayer]float32
	row := slices.Grow(short[:0], len(w)/abreast)[:len(w)/abreast]
	squares := func(x []float32) float32 {
		extract(row, x)
		return kernel.SumSquares(row)
	}
	for i := range abreast {
		size, rate := uint32(0), f.rate
		for j := i; j < len(u); j += abreast {
			size = max(size, magnitude(u[j]))
		}
		if size > greatest {
			rate *= o.trust(squares(w[i:]), squares(u[i:]))
		} else if size > vanishing {
			rate = f.usualRate()
		}
		for j := i; j < len(u); j += abreast {
			w[j] -= float32(rate * u[j])
		}
	}
}
