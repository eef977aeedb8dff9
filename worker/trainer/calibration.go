package trainer

import (
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
)

// loss returns the sum of the losses of the network's logits, and writes their gradients times scale to
// t.dLogits. A warm start trains through the calibration that it inherits, so that it continues the model that was served.
func (t *Trainer) loss(logits, labels, weights []float32, scale float32) float64 {
	if !t.head.Plain {
		t.probs = t.head.Predict(t.probs, logits)
		return t.head.Loss(t.dLogits, t.probs, labels, weights, scale)
	}
	c := t.cfg.Job.Spec.Calibration
	if c.Slope == 0 {
		return layer.WeightedBCE(logits, labels, weights, t.dLogits, scale)
	}
	// The calibration took out what heavier positives add to the odds, and the loss expects it.
	c.Offset += float32(kernel.Ln(float64(t.cfg.Job.Spec.Train.PositiveWeight)))
	t.mapped = grow(t.mapped, len(logits))
	for i, z := range logits {
		t.mapped[i] = float32(c.Slope*z) + c.Offset
	}
	sum := layer.WeightedBCE(t.mapped, labels, weights, t.dLogits, scale)
	kernel.Scale(c.Slope, t.dLogits)
	return sum
}
