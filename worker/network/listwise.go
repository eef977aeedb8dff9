package network

import (
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/worker/dataset"
)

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
