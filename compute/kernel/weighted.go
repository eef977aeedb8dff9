package kernel

import "runtime"

// The kernels of this file relate one vector to the first rows of a matrix x, whose rows are as long as the vector. They have the
// bits of Dot or Axpy for each row, without a call for each.

// dotsAtOnce is how many rows dotsVector takes side by side.
const dotsAtOnce = 4

// Dots sets dst[j] to the Dot of v and row j of x.
func Dots(dst, v, x []float32) {
	x = x[: len(dst)*len(v) : len(x)]
	if runtime.GOARCH == "amd64" && SIMD() && len(dst) >= dotsAtOnce && len(v) > 0 {
		dotsVector(&dst[0], &v[0], &x[0], len(dst), len(v))
		return
	}
	for j := range dst {
		dst[j] = Dot(v, x[j*len(v):][:len(v)])
	}
}

// AddWeighted adds row j of x times weights[j] to sum, in ascending order.
func AddWeighted(sum, weights, x []float32) {
	width := len(sum)
	x = x[: len(weights)*width : len(x)]
	if !SIMD() || width < vector || len(weights) == 0 {
		for j, w := range weights {
			Axpy(w, x[j*width:][:width], sum)
		}
		return
	}
	for at := 0; at < width; {
		columns := heldColumns(width - at)
		addWeightedVector(&sum[at], &weights[0], &x[at], len(weights), width, columns)
		at += columns
	}
}

// AddOuter adds v times weights[j] to row j of x.
func AddOuter(x, weights, v []float32) {
	width := len(v)
	x = x[: len(weights)*width : len(x)]
	if !SIMD() || width < vector || len(weights) == 0 {
		for j, w := range weights {
			Axpy(w, v, x[j*width:][:width])
		}
		return
	}
	for at := 0; at < width; {
		columns := heldColumns(width - at)
		addOuterVector(&v[at], &weights[0], &x[at], len(weights), width, columns)
		at += columns
	}
}

// heldColumns returns how many of the remaining columns the next call of a kernel keeps in three registers, which may overlap.
// It never leaves less than a register's worth.
func heldColumns(remaining int) int {
	if remaining <= 3*vector {
		return remaining
	}
	return min(3*vector, remaining-vector)
}
