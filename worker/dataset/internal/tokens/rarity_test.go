package tokens

import (
	"math"
	"slices"
	"testing"
)

// Stored models depend on these weights.
func TestTermsHaveTheWeightsOfTheManual(t *testing.T) {
	terms, got := NewRarity("not good").Terms("Not good, dreadful: not good.")
	not, good, rare := (1+math.Ln2)*math.Log(2), (1+math.Ln2)*math.Log(2.25), math.Log(2.5)
	length := math.Hypot(math.Hypot(not, good), math.Hypot(rare, 0.6*good))
	near := func(got, want float64) bool { return math.Abs(got-math.Sqrt(3)*want/length) < 1e-9 }
	if !slices.Equal(terms, []string{"not", "good", "dreadful", "not good"}) || !slices.EqualFunc(got, []float64{not, good, rare, 0.6 * good}, near) {
		t.Errorf("the terms %q have the weights %v", terms, got)
	}
}
