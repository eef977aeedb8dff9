package report

import (
	"fmt"
	"math"
)

// Deviation is the standard error that the size of the split gives an AUC (Hanley and McNeil,
// 1982); 0 where the labels are not known.
func (q Quality) Deviation() float64 {
	if q.MeanLabel == nil || !q.AUC.Defined() {
		return 0
	}
	a, positives := float64(q.AUC), q.effective()**q.MeanLabel
	negatives := q.effective() - positives
	if positives < 1 || negatives < 1 {
		return 0
	}
	// q1 is the chance that two positives both rank above a negative, q2 that a positive ranks
	// above two negatives.
	q1, q2 := a/(2-a), 2*a*a/(1+a)
	return math.Sqrt((a*(1-a) + (positives-1)*(q1-a*a) + (negatives-1)*(q2-a*a)) / (positives * negatives))
}

// withDeviation writes an AUC with as many digits as the split can tell: "0.9826 ± 0.0008".
func (q Quality) withDeviation() string {
	d := q.Deviation()
	if d == 0 {
		return q.AUC.String()
	}
	digits := digitsOf(d)
	return fmt.Sprintf("%.*f ± %.*f", digits, float64(q.AUC), digits, d)
}

// digitsOf is how many digits a number has behind the point that deviates so much.
func digitsOf(deviation float64) int {
	if deviation <= 0 {
		return 4
	}
	return min(max(2, int(math.Ceil(-math.Log10(deviation)))), 6)
}
