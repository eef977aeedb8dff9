package trainer

import (
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
)

// partSamples is the least number of samples that pays for a thread of its own.
const partSamples = 96

// part computes some consecutive samples of a lane, with a network of its own.
type part struct {
	*Trainer
	lo, hi  int
	lossSum float64
}

// divideLanes lets up to so many threads compute each lane, if the model allows that.
func (t *Trainer) divideLanes(threads int) error {
	train := &t.cfg.Job.Spec.Train
	threads = min(threads, train.BatchSize/train.Lanes/partSamples)
	for t.separate != nil && threads > 1 && len(t.parts) < threads {
		twin, err := build(t.cfg, nil)
		if err != nil {
			return err
		}
		deferred := model.Defer(twin.net)
		if deferred == nil {
			return nil
		}
		t.parts = append(t.parts, &part{Trainer: twin})
		t.deferred = append(t.deferred, deferred)
	}
	t.parts = t.parts[:min(threads, len(t.parts))]
	t.deferred = t.deferred[:len(t.parts)]
	return nil
}

// computeParts is computePieces for several threads, which meet only twice. First each takes some samples forward and backward.
// Then each takes some of the sums over all samples, and adds them in their order, so the gradients have the same bits.
func (t *Trainer) computeParts(s *slot) (usable bool) {
	t.lines.load(s)
	weights := t.sampleWeights(&s.data)
	parts := t.parts[:max(1, min(len(t.parts), s.data.N/partSamples))]
	scatters := 1
	if !s.index.shared {
		scatters = max(1, min(len(parts)/2, s.data.Fields/threadFields))
	}
	var tasks []func()
	for i, p := range parts {
		p.lo = i * s.data.N / len(parts)
		p.hi = (i + 1) * s.data.N / len(parts)
		t.deferred[i].Begin(p.lo)
		tasks = append(tasks, func() { p.lossSum = p.computeSamples(s, t.lines, weights, p.lo, p.hi) })
	}
	tasks = append(tasks, t.lines.clearGradients)
	if scatters > 1 {
		tasks = append(tasks, func() { s.offsets() })
	}
	sideBySide(len(parts), tasks)

	s.lossSum = 0
	for _, p := range parts {
		s.lossSum += p.lossSum
		t.measureFields(s, p.input, p.dInput)
		p.restGradients()
	}
	tasks = tasks[:0]
	for i := range scatters {
		lo, hi := i*s.data.Fields/scatters, (i+1)*s.data.Fields/scatters
		tasks = append(tasks, func() {
			for _, p := range parts {
				span{t.lines, p.dInput, p.lo, p.hi - p.lo}.scatterFields(lo, hi)
			}
		})
	}
	sideBySide(len(parts), layer.DeferredSums(tasks, t.deferred[:len(parts)], len(parts)))
	t.lines.store()
	return s.usable()
}

// sideBySide runs tasks on the given number of threads, which begin them in their order.
func sideBySide(threads int, tasks []func()) {
	parallel.For(len(tasks), threads, func(_, i int) { tasks[i]() })
}
