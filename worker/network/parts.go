package network

import (
	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
)

// partSamples is the least number of samples that pays for a thread of its own.
const partSamples = 96

// part computes some consecutive samples of a lane, with a network of its own.
type part struct {
	*Network
	lo, hi  int
	lossSum float64
}

// DivideLanes lets up to the given number of threads compute each lane, if the model allows that.
func (net *Network) DivideLanes(threads int) error {
	train := &net.cfg.Job.Spec.Train
	threads = min(threads, train.BatchSize/train.Lanes/partSamples)
	for net.separate != nil && threads > 1 && len(net.parts) < threads {
		twin, err := net.Clone()
		if err != nil {
			return err
		}
		deferred := model.Defer(twin.model)
		if deferred == nil {
			return nil
		}
		net.parts = append(net.parts, &part{Network: twin})
		net.deferred = append(net.deferred, deferred)
	}
	net.parts = net.parts[:min(threads, len(net.parts))]
	net.deferred = net.deferred[:len(net.parts)]
	return nil
}

// Divided reports whether several threads compute each lane.
func (net *Network) Divided() bool { return len(net.parts) > 1 }

// computeParts is computePieces for several threads, which meet only twice. First each takes some samples forward and backward.
// Then each takes some of the sums over all samples, and adds them in their order, so the gradients have the same bits.
func (net *Network) computeParts(s *Slot) (usable bool) {
	net.lines.load(s)
	weights := net.sampleWeights(&s.Data)
	unit := 1 // the lane is cut at its multiples
	if model.MultipliesBytes(net.model) || model.CentersGradients(net.model) {
		unit = layer.Int8Samples
	}
	units := (s.Data.N + unit - 1) / unit
	parts := net.parts[:max(1, min(len(net.parts), s.Data.N/partSamples, units))]
	scatters := 1
	if !s.index.shared {
		scatters = max(1, min(len(parts)/2, s.Data.Fields/threadFields))
	}
	var tasks []func()
	for i, p := range parts {
		p.lo = i * units / len(parts) * unit
		p.hi = min((i+1)*units/len(parts)*unit, s.Data.N)
		net.deferred[i].Begin(p.lo)
		tasks = append(tasks, func() { p.lossSum = p.computeSamples(s, net.lines, weights, p.lo, p.hi) })
	}
	tasks = append(tasks, net.lines.clearGradients)
	if scatters > 1 {
		tasks = append(tasks, func() { s.offsets() })
	}
	sideBySide(len(parts), tasks)

	s.LossSum = 0
	for _, p := range parts {
		s.LossSum += p.lossSum
		net.measureFields(s, p.input, p.dInput)
		p.restGradients()
	}
	tasks = tasks[:0]
	for i := range scatters {
		lo, hi := i*s.Data.Fields/scatters, (i+1)*s.Data.Fields/scatters
		tasks = append(tasks, func() {
			for _, p := range parts {
				span{net.lines, p.dInput, p.lo, p.hi - p.lo}.scatterFields(lo, hi)
			}
		})
	}
	sideBySide(len(parts), layer.DeferredSums(tasks, net.deferred[:len(parts)], len(parts)))
	return s.usable()
}

// sideBySide runs tasks on the given number of threads, which begin them in their order.
func sideBySide(threads int, tasks []func()) {
	parallel.For(len(tasks), threads, func(_, i int) { tasks[i]() })
}
