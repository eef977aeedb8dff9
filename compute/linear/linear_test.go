package linear

import (
	"math"
	"slices"
	"testing"
)

func TestHeldOutRecordsGetTheOddsOfTheOthers(t *testing.T) {
	// Every record repeats the one feature, but for the first, which has none. The last is held out.
	x := NewFeatures(1, make([]int32, 15), []int32{0, 0, 5, 10, 15}, slices.Repeat([]float32{100}, 15))
	for squares, want := range map[bool]float64{false: math.Log(3), true: 4 * 0.75} {
		target := Target{Labels: []float32{0, 1, 0, 0}, Weights: []float32{1, 3, 1, 50}, Squares: squares}
		r, weights := New(target, 0, func(record int) bool { return record == 3 }), []float32{0}
		for range 6 {
			r.Step(x, weights, 1e-3)
		}
		if got := r.Records[3].Logit; math.Abs(float64(got)-want) > 1e-4 || r.Records[0].Logit != 0 {
			t.Errorf("least squares %v: got %+v, want the logit %.4f", squares, r.Records, want)
		}
	}
}
