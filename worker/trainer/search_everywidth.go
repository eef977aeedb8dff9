package trainer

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
	t            *Trainer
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
func (e *everyWidth) forwardBackward(ctx context.Context, s *slot) error {
	t, p := e.t, e.t.search.super
	widths := e.sampler.Choices[0]
	widths = widths[len(widths)-e.sampler.Open(s.step, len(widths)):]
	share := 1 / float32(len(widths))
	e.prepare(s)
	for i, width := range slices.Backward(widths) {
		for f := range e.uniform {
			e.uniform[f] = width
		}
		copy(t.input[p.column], e.input)
		supernet.MaskFields(t.input[p.column], s.data.N, p.dim, e.uniform)
		logits := t.forward(s, true)
		loss := t.batchLoss(logits, &s.data, share/float32(s.batch))
		if i == len(widths)-1 {
			s.lossSum = loss
			if err := t.guardLoss(ctx, s, logits); err != nil {
				return err
			}
			model.Probabilities(e.teacher, logits)
		} else if e.distillation > 0 {
			supernet.Distill(t.dLogits, logits, e.teacher, e.distillation*share/float32(s.batch))
		}
		t.net.Backward(s.dense.values, t.dLogits, e.ddense, e.dInput)
		supernet.MaskFields(e.dInput[p.column], s.data.N, p.dim, e.uniform)
		for c := range e.dInput {
			kernel.Add(t.dInput[c], e.dInput[c])
		}
		for k, param := range t.net.Params() {
			if param.Kind == model.Running { // a statistic, which the loss's share does not scale
				kernel.Scale(share, e.ddense[k])
			}
			kernel.Add(s.ddense[k], e.ddense[k])
		}
	}
	return nil
}

// prepare sizes the buffers and clears what is summed.
func (e *everyWidth) prepare(s *slot) {
	t := e.t
	t.growGradients(s.data.N)
	e.input = append(e.input[:0], t.input[t.search.super.column]...)
	e.uniform, e.teacher = grow(e.uniform, s.data.Fields), grow(e.teacher, len(t.dLogits))
	if e.ddense == nil {
		e.ddense, e.dInput = t.newDense(), make([][]float32, len(t.columns))
	}
	for c := range t.input {
		e.dInput[c] = grow(e.dInput[c], len(t.input[c]))
		clear(t.dInput[c])
	}
	for k := range t.net.Params() {
		clear(s.ddense[k])
	}
}
