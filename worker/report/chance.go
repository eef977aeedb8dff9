package report

import "math"

// lossSumByChance bounds the difference of two models' losses, summed over all records, that chance or a few records can cause.
// For a log loss, such a sum D has a variance of about 2D, so this is three standard errors.
const lossSumByChance = 20

// lossIsAbove reports whether a mean loss is higher than another one on the same records, by more than chance explains.
func lossIsAbove(loss, other, records float64) bool { return (loss-other)*records > lossSumByChance }

// recallIsAbove reports whether a recall is higher than another one on the same events, by over two standard errors. The error is
// computed as for independent samples. That overstates it, which allows for the events of one user being alike.
func recallIsAbove(recall, other, events float64) bool {
	variance := (float64(recall*(1-recall)) + float64(other*(1-other))) / events
	return recall-other > 2*math.Sqrt(variance)
}
