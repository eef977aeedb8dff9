package network

import (
	"context"
	"fmt"
	"math"

	"github.com/fathom-train/fathom/compute/supernet"
	"github.com/fathom-train/fathom/proto/job"
)

// softGates is a stage of the input: learned factors of the dimensions of every field. They
// are trained on the validation split, all else on the training split: every step computes
// both gradients on the same version (first-order bilevel descent, as in DNIS and AutoDim).
type softGates struct {
	supernet.Gates
	net     *Network
	column  int     // of the model, which is multiplied
	tensor  int     // id
	penalty float32 // on the width, in units of the mean gradient
	warmup  uint64  // steps before the gates move
	rate    float32 // scales their gradients, where the job leaves the learning rate open

	plain   []float32 // the masked column before the gates
	factors []float32
	// Gradients that are thrown away: of the network on the validation split, of the
	// gates on the training split.
	ddense  [][]float32
	dValues []float32
}

func newSoftGates(net *Network, p *super) *softGates {
	j, spec := net.cfg.Job, net.cfg.Job.Spec.Search.Gates
	g := &softGates{net: net, column: p.column, Gates: j.Gates(len(net.Plan.Fields)), tensor: len(net.sizes), penalty: spec.Penalty,
		warmup: uint64(float64(spec.Warmup) * float64(j.Steps(net.train.Rows())))}
	if g.rate = 1; spec.LearningRate == 0 {
		steps := max(1, float32(j.Steps(net.train.Rows()))-float32(g.warmup))
		g.rate = job.GateReach * float32(p.dim) / float32(steps*max(spec.Penalty, 0.1))
	}
	net.sizes, net.names = append(net.sizes, g.Size()), append(net.names, job.GateTensor)
	g.factors, g.dValues = make([]float32, g.Fields*p.dim), make([]float32, g.Size())
	return g
}

func (g *softGates) open(s *Slot, input [][]float32, _ bool) {
	g.Factors(g.factors, s.Dense[g.tensor])
	g.plain = append(g.plain[:0], input[g.column]...)
	g.Forward(input[g.column], g.plain, g.factors, s.Data.N)
}

// gradient leaves that of the gates to train.
func (g *softGates) gradient(s *Slot, dInput [][]float32) { g.backward(s, dInput, g.dValues) }

// backward is the backward pass of open; dValues becomes the gates' gradient.
func (g *softGates) backward(s *Slot, dInput [][]float32, dValues []float32) {
	clear(dValues)
	g.Backward(dInput[g.column], g.plain, s.Dense[g.tensor], g.factors, s.Data.N, dValues)
}

// LoadHeld fills Slot.Held if the job trains soft gates. A lane gets as many validation samples as it has training samples, one
// after the other through the split.
func (net *Network) LoadHeld(ctx context.Context, s *Slot) error {
	if net.search.softGates == nil {
		return nil
	}
	held, ok := net.cfg.Data.Split("valid")
	if !ok {
		return fmt.Errorf("the data have no valid split, which the gates are trained on")
	}
	if s.Held == nil {
		s.Held = &Slot{}
	}
	rows, n := held.Rows(), min(s.Hi-s.Lo, held.Rows())
	at := (int64(s.Step)*int64(net.cfg.Job.Spec.Train.Lanes) + int64(s.Lane)) * n % max(1, rows-n+1)
	if err := held.Read(ctx, &s.Held.Data, at, at+n); err != nil {
		return fmt.Errorf("read rows %d to %d of the valid split: %w", at, at+n, err)
	}
	net.Find(s.Held)
	return nil
}

// train sets the gradient of the gates. It is called after the gradients of
// all else are done, whose buffers it uses again.
func (g *softGates) train(s *Slot) error {
	net, d := g.net, s.DDense[g.tensor]
	if s.Step-net.cfg.Start <= g.warmup {
		clear(d)
		return nil
	}
	held := s.Held
	held.Step, held.Lane, held.BatchSize, held.Dense = s.Step, s.Lane, int64(held.Data.N), s.Dense
	net.gather(held, false)
	net.growGradients(held.Data.N)
	logits := net.forward(held, true)
	held.Data.Relative(net.cfg.Data.MeanWeight())
	weights := held.Data.Samples // the validation split has all its negatives
	if net.Head.Plain {
		weights = net.sampleWeights(&held.Data)
	}
	held.LossSum = net.loss(logits, held.Data.Truth(0, held.Data.N), weights, 1/float32(held.Data.N))
	if math.IsNaN(held.LossSum) || math.IsInf(held.LossSum, 0) {
		return &NumericalError{Step: s.Step, Lane: s.Lane, What: "the loss on the validation split", Value: held.LossSum, Of: held.Data.N}
	}
	if g.ddense == nil {
		g.ddense = net.NewDense()
	}
	net.model.Backward(s.Dense, net.dLogits, g.ddense, net.dInput)
	g.backward(held, net.dInput, d)
	g.Balance(d)
	lanes := float32(net.cfg.Job.Spec.Train.Lanes)
	for i := range d {
		d[i] = float32(float32(g.rate*float32(d[i]+g.penalty))/lanes) * supernet.GateUnit
	}
	g.Hold(d, s.Dense[g.tensor])
	return nil
}
