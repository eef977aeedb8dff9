package kernel

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestBagsHaveTheBitsOfSingleRows(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	draw := func(n int) (x []float32) {
		for range n {
			x = append(x, float32(r.NormFloat64()*[]float64{1, 1, 1, 0, 1e-25, 1e25}[r.IntN(6)]))
		}
		return x
	}
	same := func(a, b float32) bool { return math.Float32bits(a) == math.Float32bits(b) }
	for _, width := range []int{1, 2, 8, 10, 16, 17, 24, 37} {
		const rows, bags = 40, 50
		b := Bags{Values: draw(rows*(width+1) - 1), Stride: width + 1, Offsets: []int32{3}}
		for i := range bags {
			b.Offsets = append(b.Offsets, b.Offsets[i]+r.Int32N(5))
		}
		for range b.Offsets[bags] {
			b.Index = append(b.Index, r.Int32N(rows))
		}
		if b.Weights = draw(len(b.Index)); !b.Fast(width) {
			continue
		}
		x, sums, wantSums, wantRows := draw(bags*width), draw(bags*width), make([]float32, bags*width), slices.Clone(b.Values)
		for i := range bags {
			for o := b.Offsets[i]; o < b.Offsets[i+1]; o++ {
				at, sum := int(b.Index[o])*b.Stride, wantSums[i*width:][:width]
				if Axpy(b.Weights[o], x[i*width:][:width], wantRows[at:][:width]); o > b.Offsets[i] {
					Axpy(b.Weights[o], b.Values[at:][:width], sum)
				} else {
					Scale(b.Weights[o], sum[:copy(sum, b.Values[at:])])
				}
			}
		}
		b.Sum(sums, width)
		b.Spread(x, width)
		if !slices.EqualFunc(sums, wantSums, same) || !slices.EqualFunc(b.Values, wantRows, same) {
			t.Errorf("width %d: sums %v, want %v\nrows %v, want %v", width, sums, wantSums, b.Values, wantRows)
		}
	}
}
