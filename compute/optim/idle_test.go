package optim

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/kernel"
)

func TestIdleHasTheBitsOfUpdates(t *testing.T) {
	for _, path := range kernel.Paths() {
		restore, err := kernel.SetPath(path)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(fmt.Sprint(path), checkIdle)
		restore()
	}
}

func TestVanishingIsTheGreatestNumberWithoutASquare(t *testing.T) {
	for _, bits := range []uint32{vanishing, vanishing + 1} {
		if sum := kernel.SumSquares(slices.Repeat([]float32{math.Float32frombits(bits)}, 70)); (sum == 0) != (bits == vanishing) {
			t.Errorf("the squares of %#x add up to %v", bits, sum)
		}
	}
}

func checkIdle(t *testing.T) {
	rate := func(step uint64) float32 { return 1 / float32(1+step/30) }
	same := func(a, b float32) bool { return math.Float32bits(a) == math.Float32bits(b) }
	scales := []float64{1, 1, 1, 0.01, 0.01, 0, 1e-12, 1e-21, 1e-27, 1e-28, 1e-30, 1e-42, 1e25, math.Inf(1), math.NaN()}
	for _, c := range []Config{
		{Name: LAMB, Coupled: true, TrustFloor: 1, TrustMax: 0.1, AverageSteps: 21},
		{Name: LAMB, Coupled: true, LookAhead: 2, AverageSteps: 50, AverageStops: 3},
		{Name: LAMB, TrustFloor: 0.5, TrustMin: 0.1, TrustMax: 0.3},
		{Name: LAMB, TrustFloor: 1},
		{Name: LAMB, TrustMax: 2},
		{Name: Adam, AverageSteps: 9},
		{Name: AdamW},
		{Name: Adam, RowWise: true},
		{Name: CowClip},
		{Name: SGD, Momentum: 0.9, AverageSteps: 9},
	} {
		c.WeightDecay, c.LearningRate = 0.01, 0.03
		o, err := New(c)
		if err != nil {
			t.Fatal(err)
		}
		r := rand.New(rand.NewPCG(1, 2))
		draw := func(n int) (x []float32) {
			for scale := scales[r.IntN(len(scales))]; len(x) < n; {
				x = append(x, float32(scale*r.NormFloat64()))
			}
			return x
		}
		for _, n := range []int{1, 10, 16, 70} {
			const to = 5070 // late, so that a direction can be large
			var got, want []Behind
			for i := range 163 {
				row := Behind{draw(n), make([]float32, o.Slots(n)), uint64(5000 + i/2)}
				o.Update(row.Weights, row.Slots, draw(n), At(row.Last))
				got, want = append(got, Behind{slices.Clone(row.Weights), slices.Clone(row.Slots), row.Last}), append(want, row)
				for at := row.Last + 1; at <= to; at++ {
					o.Update(row.Weights, row.Slots, make([]float32, n), Step{T: at, Rate: rate(at - 5000), Count: 1})
				}
			}
			Idle(o, got, to, func(at uint64) float32 { return rate(at - 5000) })
			for i := range got {
				if !slices.EqualFunc(got[i].Weights, want[i].Weights, same) || !slices.EqualFunc(got[i].Slots, want[i].Slots, same) {
					t.Fatalf("%+v: row %d is %v, want %v", c, i, got[i], want[i])
				}
			}
		}
	}
}
