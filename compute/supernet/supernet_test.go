package supernet

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/random"
)

func values(seed uint64, n int, scale float32) []float32 {
	x := make([]float32, n)
	random.Init{Kind: random.Normal, Scale: scale}.Fill(x, random.Stream(seed, random.InitDense, 1, 2, 3))
	return x
}

func wide(x []float32) []float64 {
	y := make([]float64, len(x))
	for i, v := range x {
		y[i] = float64(v)
	}
	return y
}

// numeric returns the central differences of f with respect to x, which f reads.
func numeric(f func() float64, x []float64) []float64 {
	const h = 1e-6
	g := make([]float64, len(x))
	for i, v := range x {
		x[i] = v + h
		up := f()
		x[i] = v - h
		g[i] = (up - f()) / (2 * h)
		x[i] = v
	}
	return g
}

func near(t *testing.T, what string, got []float32, want []float64) {
	t.Helper()
	scale := 0.1
	for _, w := range want {
		scale = max(scale, math.Abs(w))
	}
	for i, w := range want {
		if !(math.Abs(float64(got[i])-w) <= 3e-5*scale) {
			t.Fatalf("%s[%d] = %v, want %v", what, i, got[i], w)
		}
	}
}
