package network

import (
	"cmp"
	"context"
	"errors"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Compute runs the model forward and backward and leaves the gradients of the mean loss of the global batch in the slot. Those of
// the embedding rows are complete after SumRows.
func (net *Network) Compute(ctx context.Context, s *Slot) error {
	if net.separate != nil && s.Data.N > 0 {
		inOrder := net.computePieces
		if len(net.parts) > 1 {
			inOrder = net.computeParts
		}
		if inOrder(s) {
			return nil
		}
	}
	return net.explained(func() error { return net.computeWhole(ctx, s) })
}

// explained returns the error of compute. After a NumericalError in int8 it runs compute again in float32, whose error names
// the cause better: rounding turns an infinity into NaNs.
func (net *Network) explained(compute func() error) error {
	err := compute()
	if _, numerical := errors.AsType[*NumericalError](err); !numerical || !model.MultipliesBytes(net.model) {
		return err
	}
	net.unrounded = true
	defer func() { net.unrounded = false }()
	return cmp.Or(compute(), err)
}

// computeWhole is Compute for all samples of a lane at once.
func (net *Network) computeWhole(ctx context.Context, s *Slot) error {
	net.clearGradients(s)
	if s.Data.N == 0 { // more lanes than samples in the last batch of an epoch
		s.LossSum = 0
		for _, d := range s.DDense {
			clear(d)
		}
		return nil
	}
	net.gather(s, true)
	if err := net.forwardBackward(ctx, s); err != nil {
		return err
	}
	net.scatter(s)
	if err := net.guardGradients(ctx, s); err != nil {
		return err
	}
	if net.search.softGates != nil {
		return net.search.softGates.train(s)
	}
	return nil
}

// forwardBackward leaves the gradients of the dense tensors and of the model's input, and
// the sum of the sample losses.
func (net *Network) forwardBackward(ctx context.Context, s *Slot) error {
	if net.search.everyWidth != nil {
		return net.search.everyWidth.forwardBackward(ctx, s)
	}
	net.growGradients(s.Data.N)
	logits := net.forward(s, true)
	if net.Head.Retrieval != nil {
		s.LossSum = net.inBatch.Loss(&net.cfg.Job.Spec.Data, net.dLogits, logits, &s.Data, 1/float32(s.BatchSize))
	} else {
		s.LossSum = net.batchLoss(logits, &s.Data, 1/float32(s.BatchSize))
	}
	if err := net.guardLoss(ctx, s, logits); err != nil {
		return err
	}
	net.model.Backward(s.Dense, net.dLogits, s.DDense, net.dInput)
	net.measureFields(s, net.input, net.dInput)
	return nil
}

// forward returns the logits of the model's input.
func (net *Network) forward(s *Slot, train bool) []float32 {
	n := s.Data.N
	in := model.Input{N: n, Columns: net.input, Events: s.statistics.events.Spans, Dense: s.Data.Dense, Shared: s.shared, Context: s.context, Train: train}
	if train {
		in.Share = float32(n) / float32(s.BatchSize)
		in.Stream = net.dropStream(s)
		in.Unrounded = net.unrounded
	}
	return net.model.Forward(s.Dense, in)
}

// dropStream draws the dropout of a lane.
func (net *Network) dropStream(s *Slot) uint64 {
	return random.Stream(net.cfg.Job.Spec.Train.Seed, random.Dropout, s.Step, uint64(s.Lane), 0)
}

// growGradients makes room for the gradients of the logits of n samples and of the model's input.
func (net *Network) growGradients(n int) {
	net.dLogits = Grow(net.dLogits, n*net.Head.Logits)
	for c := range net.dInput {
		net.dInput[c] = Grow(net.dInput[c], len(net.input[c]))
	}
}

// sampleWeights returns the weights of the samples' losses, nil when all are 1.
func (net *Network) sampleWeights(b *dataset.Batch) []float32 {
	label, factor := float32(1), net.cfg.Job.Spec.Train.PositiveWeight
	if !net.Head.Plain { // sampling by one task biases the others, so the negatives that are kept stand for all
		label, factor = 0, 1/net.negativeRate()
	}
	if factor == 1 {
		return b.Samples
	}
	net.weights = Grow(net.weights, b.N)
	for i, y := range b.Labels {
		net.weights[i] = b.Weight(i)
		if y == label {
			net.weights[i] *= factor
		}
	}
	return net.weights
}
