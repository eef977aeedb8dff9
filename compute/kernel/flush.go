package kernel

import "math"

// Flush sets the elements of x whose magnitude is below least to +0. Many processors compute with subnormal numbers in
// microcode, and their modes for flushing them do not agree, so state that decays is flushed explicitly.
func Flush(x []float32, least float32) {
	n := 0
	if SIMD() && len(x) >= vector {
		n = len(x) &^ (vector - 1)
		flushVector(&x[0], n, least)
	}
	for ; n < len(x); n++ {
		u := math.Float32bits(Canonical(x[n]))
		if u&math.MaxInt32 < math.Float32bits(least) { // magnitudes are in the order of their bits
			u = 0
		}
		x[n] = math.Float32frombits(u)
	}
}
