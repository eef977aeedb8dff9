package eval

import (
	"math"
	"slices"
)

// Median returns the middle value, or the mean of the two middle ones. It is NaN if there are no values, or if one of them is NaN.
func Median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	if len(sorted) == 0 || math.IsNaN(sorted[0]) { // NaN sorts first
		return math.NaN()
	}
	return float64((sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2) // the conversion keeps a caller from fusing the division
}
