package layer

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
)

// WeightedBCE returns the sum over samples, in ascending order, of the binary cross entropy of labels [n] (0 or 1) under
// logits [n], times weights [n] unless these are empty. Unless dLogits is nil, it overwrites dLogits [n] with
// (sigmoid(logit) - label) * weight * scale. dLogits and logits may not be the same.
//
// The loss max(z,0) - z*y + log(1+exp(-|z|)) overflows for no logit; a logit that is not a number makes the sum not a number.
func WeightedBCE(logits, labels, weights, dLogits []float32, scale float32) (lossSum float64) {
	check("labels", len(labels), len(logits))
	if len(weights) > 0 {
		check("weights", len(weights), len(logits))
	}
	if dLogits != nil {
		check("gradient of the logits", len(dLogits), len(logits))
		kernel.SigmoidSlice(dLogits, logits)
		for i, y := range labels {
			dLogits[i] = (dLogits[i] - y) * scale
		}
		for i, w := range weights {
			dLogits[i] *= w
		}
	}
	var odds [64]float32 // of the less likely label, for the next logits
	for i, z := range logits {
		if i%len(odds) == 0 {
			next := odds[:copy(odds[:], logits[i:])]
			for j, logit := range next {
				next[j] = -float32(math.Abs(float64(logit)))
			}
			kernel.ExpSlice(next, next)
		}
		loss := max(z, 0) - float32(z*labels[i]) + kernel.Log1p(odds[i%len(odds)])
		if len(weights) > 0 {
			loss *= weights[i]
		}
		lossSum += float64(loss)
	}
	return lossSum
}
