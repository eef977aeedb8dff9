package network

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/supernet"
)

// everyWidth trains all widths in every step (Matryoshka): the loss is the mean
// over the widths, and the full width may teach the others (Starbucks).
type everyWidth struct {
	net          *Network
	sampler      supernet.Sampler
	distillation float32

	input   []float32 // the searched column at full width
	uniform []int     // the width of every field
	teacher []float32 // probabilities at full width
	ddense  [][]float32
	dInput  [][]float32
}

// forwardBackward leaves the gradients of the mean loss over the widths, and the summed
// sample losses at full width.
func (e *everyWidth) forwardBackward(ctx context.Context, s *Slot) error {
	net, p := e.net, e.net.search.super
	widths := e.sampler.Choices[0]
	widths = widths[len(widths)-e.sampler.Open(s.Step, len(widths)):]
	share := 1 / float32(len(widths))
	e.prepare(s)
	for i, width := range slices.Backward(widths) {
		for f := range e.uniform {
			e.uniform[f] = width
		}
		copy(net.input[p.column], e.input)
		supernet.MaskFields(net.input[p.column], s.Data.N, p.dim, e.uniform)
		logits := net.forward(s, true)
		loss := net.batchLoss(logits, &s.Data, share/float32(s.BatchSize))
		if i == len(widths)-1 {
			s.LossSum = loss
			if err := net.guardLoss(ctx, s, logits); err != nil {
				return err
			}
			model.Probabilities(e.teacher, logits)
		} else if e.distillation > 0 {
			supernet.Distill(net.dLogits, logits, e.teacher, e.distillation*share/float32(s.BatchSize))
		}
		net.model.Backward(s.Dense, net.dLogits, e.ddense, e.dInput)
		supernet.MaskFields(e.dInput[p.column], s.Data.N, p.dim, e.uniform)
		for c := range e.dInput {
			kernel.Add(net.dInput[c], e.dInput[c])
		}
		for k, param := range net.model.Params() {
			if param.Kind == model.Running { // a statistic, which the loss's share does not scale
				kernel.Scale(share, e.ddense[k])
			}
			kernel.Add(s.DDense[k], e.ddense[k])
		}
	}
	return nil
}

// prepare sizes the buffers and clears what is summed.
func (e *everyWidth) prepare(s *Slot) {
	net := e.net
	net.growGradients(s.Data.N)
	e.input = append(e.input[:0], net.input[net.search.super.column]...)
	e.uniform, e.teacher = Grow(e.uniform, s.Data.Fields), Grow(e.teacher, len(net.dLogits))
	if e.ddense == nil {
		e.ddense, e.dInput = net.NewDense(), make([][]float32, len(net.columns))
	}
	for c := range net.input {
		e.dInput[c] = Grow(e.dInput[c], len(net.input[c]))
		clear(net.dInput[c])
	}
	for k := range net.model.Params() {
		clear(s.DDense[k])
	}
}
