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

func TestAFeatureOfAllRecordsMovesWithTheBias(t *testing.T) {
	// The feature is 9 or 11, and the odds are 2 to 3 or 3 to 2.
	x := NewFeatures(1, make([]int32, 4), nil, []float32{9, 9, 11, 11})
	r, weights := New(Target{Labels: []float32{0, 1, 0, 1}, Weights: []float32{3, 2, 2, 3}}, 0, nil), []float32{0}
	var bias float32
	for range 6 {
		_, _, shift := r.StepCentered(x, weights, 1e-4)
		bias += shift
	}
	if math.Abs(float64(weights[0])-math.Log(1.5)) > 1e-3 || math.Abs(float64(bias+11*weights[0]-r.Records[3].Logit)) > 1e-4 {
		t.Errorf("got the weight %v, the bias %v and the records %+v", weights[0], bias, r.Records)
	}
}
