package kernel

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// onEveryPath runs f for ordinary numbers and for awkward ones. draw returns n of them.
func onEveryPath(t *testing.T, f func(t *testing.T, draw func(n int) []float32)) {
	for _, path := range Paths() {
		t.Run(path, func(t *testing.T) {
			restore, err := SetPath(path)
			if err != nil {
				t.Fatal(err)
			}
			defer restore()
			r := rand.New(rand.NewPCG(3, 4))
			for _, next := range []func() float32{func() float32 { return float32(r.NormFloat64()) }, awkward(r)} {
				f(t, func(n int) []float32 {
					x := make([]float32, n)
					for i := range x {
						x[i] = next()
					}
					return x
				})
			}
		})
	}
}

func equalInBits(x, y []float32) bool {
	return slices.EqualFunc(x, y, func(a, b float32) bool { return math.Float32bits(a) == math.Float32bits(b) })
}

// The slices are longer than the kernels need, so a write behind their ends shows too.
func TestWeightedRowsHaveTheBitsOfPlainLoops(t *testing.T) {
	onEveryPath(t, func(t *testing.T, draw func(int) []float32) {
		for width := range 60 {
			for _, n := range []int{0, 1, 3, 4, 5, 8, 11} {
				v, weights, x := draw(width+1), draw(n+1), draw((n+1)*width)
				wantDots, wantSum, wantOuter := slices.Clone(weights), slices.Clone(v), slices.Clone(x)
				for j := range n {
					wantDots[j] = lanesOf(width, func(i int) float32 { return v[i] * x[j*width+i] })
					for i := range width {
						wantSum[i] = Canonical(wantSum[i] + float32(weights[j]*x[j*width+i]))
						wantOuter[j*width+i] = Canonical(x[j*width+i] + float32(weights[j]*v[i]))
					}
				}
				dots, sum, outer := slices.Clone(weights), slices.Clone(v), slices.Clone(x)
				Dots(dots[:n], v[:width], x)
				AddWeighted(sum[:width], weights[:n], x)
				AddOuter(outer, weights[:n], v[:width])
				for name, pair := range map[string][2][]float32{"Dots": {dots, wantDots}, "AddWeighted": {sum, wantSum}, "AddOuter": {outer, wantOuter}} {
					if !equalInBits(pair[0], pair[1]) {
						t.Fatalf("%s of %d rows of %d: %v, want %v", name, n, width, pair[0], pair[1])
					}
				}
			}
		}
	})
}
