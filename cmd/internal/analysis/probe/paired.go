package probe

import (
	"math"
	"slices"
)

// Two models err mostly on the same records, so the difference of their scores is far more certain than either score.

// OneLabel reports whether all records have the same label, so that there is no AUC.
func (s *Score) OneLabel() bool { return s.Result.OneLabel() }

// AUCError is the standard error of the difference to the AUC of another model on the same records, by DeLong et al.
// It is NaN if a label has too few records. For a mean over tasks it is an upper bound.
func (s *Score) AUCError(other *Score) (bound float64) {
	for k, t := range s.Tasks {
		bound += float64(t.share * t.AUCError(other.Tasks[k]))
	}
	if len(s.Tasks) > 0 {
		return bound
	}
	if len(s.aucs) > 0 {
		return math.Sqrt(pairedVariance(s.aucs, other.aucs))
	}
	return math.Sqrt(pairedVariance(s.placements(0), other.placements(0)) + pairedVariance(s.placements(1), other.placements(1)))
}

// LogLossError is AUCError for the log loss.
func (s *Score) LogLossError(other *Score) float64 {
	return math.Sqrt(pairedVariance(s.Losses, other.Losses))
}

// placements has, for each record with a label, the share of the other label's records that score lower.
func (s *Score) placements(label int) (shares []float64) {
	others := slices.Sorted(slices.Values(s.byLabel[1-label]))
	for _, p := range s.byLabel[label] {
		below, _ := slices.BinarySearch(others, p)
		upTo, _ := slices.BinarySearch(others, math.Nextafter32(p, 2))
		shares = append(shares, float64(below+upTo)/float64(2*len(others)))
	}
	return shares
}

// pairedVariance is the variance of the difference between the means of two measurements of the same records.
func pairedVariance(a, b []float64) float64 {
	var sum, squares float64
	for i := range a {
		sum += a[i] - b[i]
	}
	n := float64(len(a))
	for i := range a {
		d := a[i] - b[i] - sum/n
		squares += float64(d * d)
	}
	return squares / (n * (n - 1))
}
