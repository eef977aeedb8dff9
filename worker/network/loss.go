package network

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// calibration is that of a job's single label, and a head with those of its tasks.
type calibration struct {
	job.Calibration
	head *model.Head
}

// calibrationInTraining returns what a job trains through. With a scoring value it is none: the calibration then makes up for
// that value, while training sees the true ones.
func calibrationInTraining(j *job.Job, head *model.Head) calibration {
	if len(j.Spec.Data.FixedColumns()) == 0 {
		return calibration{j.Spec.Calibration, head}
	}
	raw := *j
	raw.Spec.Data.Tasks = slices.Clone(j.Spec.Data.Tasks)
	for i := range raw.Spec.Data.Tasks {
		raw.Spec.Data.Tasks[i].Slope, raw.Spec.Data.Tasks[i].Offset = 0, 0
	}
	return calibration{head: raw.Head()}
}

// loss returns the sum of the losses of the network's logits, and writes their gradients times scale to
// dLogits. A warm start trains through the calibration that it inherits, so that it continues the model that was served.
func (net *Network) loss(logits, labels, weights []float32, scale float32) float64 {
	if !net.Head.Plain {
		net.probs = net.learned.head.Predict(net.probs, logits)
		return net.learned.head.Loss(net.dLogits, net.probs, labels, weights, scale)
	}
	c := net.learned.Calibration
	if c.Slope == 0 {
		return layer.WeightedBCE(logits, labels, weights, net.dLogits, scale)
	}
	// The calibration took out what heavier positives add to the odds, and the loss expects it.
	c.Offset += float32(kernel.Ln(float64(net.cfg.Job.Spec.Train.PositiveWeight)))
	net.mapped = Grow(net.mapped, len(logits))
	for i, z := range logits {
		net.mapped[i] = float32(c.Slope*z) + c.Offset
	}
	sum := layer.WeightedBCE(net.mapped, labels, weights, net.dLogits, scale)
	kernel.Scale(c.Slope, net.dLogits)
	return sum
}

// batchLoss is loss for all samples of a batch, with the gradient of the listwise term. The sum that it returns is that of
// the pointwise losses, so that the curves of all jobs compare.
func (net *Network) batchLoss(logits []float32, b *dataset.Batch, scale float32) float64 {
	weight := net.cfg.Job.Spec.Train.Listwise
	scale /= 1 + weight // a mean of the two, so that a record counts as much against the weight decay as without it
	sum := net.loss(logits, b.Truth(0, b.N), net.sampleWeights(b), scale)
	if weight > 0 {
		net.targets = Grow(net.targets, b.N)
		for i, y := range b.Labels {
			net.targets[i] = y * b.Weight(i)
		}
		layer.AddListwise(net.dLogits, logits, net.Head.Logits, net.targets, b.Groups, weight*scale)
	}
	return sum
}
