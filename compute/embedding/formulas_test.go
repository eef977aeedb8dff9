package embedding

import (
	"math"
	"slices"
	"testing"
)

// Stored models depend on these numbers. pandas has computed them from the formulas in docs/formats/transforms.md.
func TestFormulasAreThoseOfTheGuide(t *testing.T) {
	for value, want := range map[Tally][]float64{ // the weight of a count, then those of a target statistic
		{1, 2}:    {0.2006576, 1.836587, 1.545963, 0.75, 0.3465736},
		{40, 0}:   {0.5375168, -2.04467, -2.001962, 0.9756098, 0.928393},
		{909, 48}: {0.9936447, -0.0060893, -0.003062117, 0.9989562, 1.716212},
		{0, 0}:    {0, 0, 0, 0, 0},
	} {
		var got []float32
		for _, kind := range []string{Count, Target} {
			f, weights := NewFormula(kind, Tally{950, 50}), make([]float32, statisticRows(kind, 1))
			f.Add(weights, value, 1)
			got = append(got, weights...)
		}
		if !slices.EqualFunc(got, want, func(a float32, b float64) bool { return math.Abs(float64(a)-b) < 1e-6 }) {
			t.Errorf("%+v has the weights %v, want %v", value, got, want)
		}
	}
}
