package network

import (
	"math"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/model"
)

// computePieces is compute for a separate model over whole rows, so few samples
// at a time that their values stay in a near cache from the gather to the
// scatter; those of a whole lane would go through memory several times. The
// gradients have the same bits. It reports whether all numbers are usable: if
// not, compute reports what is at fault.
func (net *Network) computePieces(s *Slot) (usable bool) {
	net.lines.load(s)
	net.lines.clearGradients()
	s.LossSum = 0
	weights := net.sampleWeights(&s.Data)
	size := net.separate.PieceSamples()
	if model.MultipliesBytes(net.model) {
		size = layer.Int8Samples // the weights are packed once for the lane, so larger pieces gain nothing
	}
	for lo := 0; lo < s.Data.N; lo += size {
		hi := min(lo+size, s.Data.N)
		if lo > 0 {
			net.separate.Continue()
		}
		s.LossSum += net.computeSamples(s, net.lines, weights, lo, hi)
		net.measureFields(s, net.input, net.dInput)
		net.restGradients()
		span{net.lines, net.dInput, lo, hi - lo}.scatter(1)
	}
	return s.usable()
}

// computeSamples takes the samples [lo, hi) of a lane forward and backward, and returns the sum of their losses. The weights
// are those of the whole lane, and may be empty.
func (net *Network) computeSamples(s *Slot, rows *lines, weights []float32, lo, hi int) float64 {
	n := hi - lo
	net.input = net.Plan.Room(net.input, embedding.Samples{N: n})
	net.dInput = net.Plan.Room(net.dInput, embedding.Samples{N: n})
	span{rows, net.input, lo, n}.gather(1)
	logits := net.model.Forward(s.Dense, model.Input{N: n, Columns: net.input, Dense: s.Data.DenseOf(lo, hi), Train: true, Stream: net.dropStream(s)})
	net.dLogits = Grow(net.dLogits, len(logits))
	if len(weights) > 0 {
		weights = weights[lo:hi]
	}
	sum := net.loss(logits, s.Data.Truth(lo, hi), weights, 1/float32(s.BatchSize))
	net.model.Backward(s.Dense, net.dLogits, s.DDense, net.dInput)
	return sum
}

// usable reports whether the loss and the dense gradients of a slot may be pushed. SumRows checks the rows.
func (s *Slot) usable() bool {
	for _, d := range s.DDense {
		if _, bad := unusable(d); bad {
			return false
		}
	}
	return !math.IsNaN(s.LossSum) && !math.IsInf(s.LossSum, 0)
}
