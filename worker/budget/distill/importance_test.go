package distill

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/random"
)

// The cuts of stored searches follow from these sums, so their bits must stay.
func TestMomentsHaveTheBitsOfSeparateProducts(t *testing.T) {
	const n, stride, batches = 256, 40, 3
	for _, d := range []int{1, 2, 7, 16, 33} {
		m, ones := &moments{dim: d, products: make([]float32, (2*d+1)*(2*d+1))}, slices.Repeat([]float32{1}, n)
		sumX, sumG, xx, gg, gx := make([]float32, d), make([]float32, d), make([]float32, d*d), make([]float32, d*d), make([]float32, d*d)
		for batch := range uint64(batches) {
			x, g := make([]float32, n*stride), make([]float32, n*stride)
			for i := range x {
				x[i] = float32(random.Unit64(random.Word(batch, uint64(i))) - 0.5)
				g[i] = max(0, float32(random.Unit64(random.Word(batches+batch, uint64(i)))-0.5))
			}
			m.add(x, g, n, stride, nil)
			gemm.Gemm(false, false, 1, d, n, ones, n, x, stride, sumX, d, true)
			gemm.Gemm(false, false, 1, d, n, ones, n, g, stride, sumG, d, true)
			gemm.Gemm(true, false, d, d, n, x, stride, x, stride, xx, d, true)
			gemm.Gemm(true, false, d, d, n, g, stride, g, stride, gg, d, true)
			gemm.Gemm(true, false, d, d, n, g, stride, x, stride, gx, d, true)
		}
		m.complete()
		if !slices.Equal(slices.Concat(m.x, m.g, m.xx, m.gg, m.gx), slices.Concat(sumX, sumG, xx, gg, gx)) {
			t.Errorf("the moments of %d dimensions differ", d)
		}
	}
}
