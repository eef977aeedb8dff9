package linear

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAStepOfCategoriesHasTheBitsOfTheGeneralOne(t *testing.T) {
	const values = 300
	draw := rand.New(rand.NewPCG(1, 2))
	var codes []int32
	var target Target
	for range 2500 {
		code := draw.Int32N(1 + draw.Int32N(values))
		codes = append(codes, code)
		target.Labels = append(target.Labels, float32(min(code%3, draw.Int32N(2))))
		target.Weights = append(target.Weights, 2*draw.Float32())
	}
	heldOut := func(record int) bool { return record%4 == 0 }
	for _, target.Squares = range []bool{false, true} {
		general, special := New(target, 0.1, heldOut), New(target, 0.1, heldOut)
		var want, got [values]float32
		for range 3 {
			general.Step(NewFeatures(values, codes, nil, nil), want[:], 1)
			special.StepCategories(codes, got[:], 1)
		}
		if got != want || !slices.Equal(general.Records, special.Records) {
			t.Errorf("squares %v: the weights are %v, want %v", target.Squares, got, want)
		}
	}
}
