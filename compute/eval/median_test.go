package eval

import (
	"math"
	"slices"
	"testing"
)

func TestMedian(t *testing.T) {
	if got := []float64{Median([]float64{3, 1, 2}), Median([]float64{4, 1, 2, 3}), Median([]float64{5})}; !slices.Equal(got, []float64{2, 2.5, 5}) {
		t.Errorf("medians %v", got)
	}
	if !math.IsNaN(Median([]float64{1, math.NaN()})) || !math.IsNaN(Median(nil)) {
		t.Error("a median of what is not known")
	}
}
