package nearest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/kernel"
)

func TestSearchIsExact(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		n, width, k := 1+r.IntN(900), []int{1, 3, 16, 65, 1024}[seed%5], 1+r.IntN(30)
		// With a small spread, quantization hides all differences. Without any, all vectors are equal.
		spread, vectors := []float64{10, 0.02, 1e-6, 0}[seed%4], make([]float32, (n+1)*width)
		for i := range vectors {
			vectors[i] = float32(1 + spread*r.NormFloat64())
		}
		x, q := New(vectors[width:], width), Query{vectors[:width], NoneOf(n), func(item int) bool { return item%3 > 0 }}
		for i, every := 0, 1+r.IntN(2*sparse); i < n; i += every { // so that some sets are scanned, and others not
			q.Among.Add(i)
		}
		kernel.Scale(float32(r.IntN(5)-2), q.Vector)
		var want []Hit
		for i := range n {
			if q.Among.Has(i) && i%3 > 0 {
				want = append(want, Hit{i, kernel.Dot(q.Vector, x.Vector(i))})
			}
		}
		slices.SortStableFunc(want, func(a, b Hit) int { return cmp.Compare(b.Score, a.Score) })
		if got := x.Search([]Query{q, q}, k)[1]; !slices.Equal(got, want[:min(k, len(want))]) {
			t.Fatalf("seed %d: %v, want %v", seed, got, want[:min(k, len(want))])
		}
	}
}

func BenchmarkTop10OfAMillion(b *testing.B) {
	r, vectors := rand.New(rand.NewPCG(1, 0)), make([]float32, 1_000_256*64)
	for i := range vectors {
		vectors[i] = float32(r.NormFloat64())
	}
	x := New(vectors[256*64:], 64)
	var queries []Query
	for v := range slices.Chunk(vectors[:256*64], 64) {
		queries = append(queries, Query{Vector: v})
	}
	for _, n := range []int{1, 256} {
		b.Run(fmt.Sprint("queries=", n), func(b *testing.B) {
			for b.Loop() {
				x.Search(queries[:n], 10)
			}
		})
	}
}
