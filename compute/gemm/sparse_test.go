package gemm

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/kernel"
)

// thinOut makes a share of the elements 0, of either sign.
func thinOut(rng *rand.Rand, x []float32, share float64) {
	for i := range x {
		if x[i] != guard && rng.Float64() < share {
			x[i] *= 0
		}
	}
}

// Zeros count where the other factor is infinite or NaN, and where a sum has underflown to -0.
func TestProductsWithoutTheirZerosHaveTheSameBits(t *testing.T) {
	for _, path := range kernel.Paths() {
		restore, err := kernel.SetPath(path)
		if err != nil {
			t.Fatal(err)
		}
		if wide() {
			checkWithoutZeros(t, [][3]int{{131, 80, 129}, {250, 75, 140}, {141, 159, 515}, {130, 1100, 130},
				{150, 64, 64}, {64, 128, 252}, {40, 200, 70}, {33, 256, 65}, {35, 305, 79}, {65, 390, 252}, {79, 133, 257}})
		} else if kernel.SIMD() {
			checkWithoutZeros(t, [][3]int{{33, 80, 64}, {125, 75, 70}, {77, 159, 515}, {32, 1100, 65}, {79, 37, 257}})
		}
		restore()
	}
}

// checkWithoutZeros multiplies shapes [m, n, k]. The last one has its zeros in B.
func checkWithoutZeros(t *testing.T, shapes [][3]int) {
	rng := rand.New(rand.NewPCG(3, 4))
	for round, s := range slices.Repeat(shapes, 8) {
		m, n, k := s[0], s[1], s[2]
		stored := func(rows, cols int) (trans bool, x []float32, ld int) {
			if trans = rng.IntN(2) == 0; trans {
				rows, cols = cols, rows
			}
			return trans, matrix(rng, rows, cols, cols+1), cols + 1
		}
		transA, a, lda := stored(m, k)
		transB, b, ldb := stored(k, n)
		switch round % 4 {
		case 0:
			spoil(rng, a, 500, awkward)
			spoil(rng, b, 500, awkward)
		case 1:
			spoil(rng, a, 1, []float32{0x1p-80, -0x1p-80})
			spoil(rng, b, 1, []float32{0x1p-80, -0x1p-80})
		}
		inB := s == shapes[len(shapes)-1]
		thinOut(rng, map[bool][]float32{false: a, true: b}[inB], 0.92)
		av, bv := view("A", transA, m, k, a, lda), view("B", transB, k, n, b, ldb)
		if inB != turns(m, n, k, av, bv) || !inB && !skipsZeros(m, n, k, av) {
			t.Fatalf("%v: the zeros are not left out", s)
		}
		got := matrix(rng, m, n, n+2)
		accumulate := round >= 4*len(shapes) && !inB
		thinOut(rng, got, 0.5)
		want := slices.Clone(got)
		reference(transA, transB, m, n, k, a, lda, b, ldb, want, n+2, accumulate)
		Gemm(transA, transB, m, n, k, a, lda, b, ldb, got, n+2, accumulate)
		for i := range got {
			if math.Float32bits(got[i]) != math.Float32bits(want[i]) {
				t.Fatalf("round %d, %v: element %d is %v, want %v", round, s, i, got[i], want[i])
			}
		}
	}
}

// BenchmarkSparse has the products of a hidden layer whose input has zeros.
func BenchmarkSparse(b *testing.B) {
	const n, width = 1024, 400
	rng := rand.New(rand.NewPCG(1, 1))
	w, y := matrix(rng, width, width, width), matrix(rng, n, width, width)
	for _, zeros := range []float64{0, 0.35, 0.5, 0.8} {
		x, out := matrix(rng, n, width, width), make([]float32, n*width)
		thinOut(rng, x, zeros)
		b.Run(fmt.Sprint("forward/", zeros), func(b *testing.B) {
			for b.Loop() {
				Gemm(false, true, n, width, width, x, width, w, width, out, width, false)
			}
		})
		b.Run(fmt.Sprint("weights/", zeros), func(b *testing.B) {
			for b.Loop() {
				Gemm(true, false, width, width, n, y, width, x, width, out, width, false)
			}
		})
	}
}
