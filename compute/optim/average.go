package optim

import "github.com/fathom-train/fathom/compute/kernel"

const (
	// averageEvery is the distance of the steps that are averaged. Neighboring steps hardly differ.
	averageEvery = 8
	// averageSpan is the share of the steps so far that the average remembers in version 1.
	averageSpan = 0.3
)

// averaging keeps a moving average of the weights in a slot behind those of another optimizer. At stops steps of every period, the
// weights and the average change places for one step. So a validation, a checkpoint or an export at such a step sees
// the average, although none of them knows about it.
type averaging struct {
	Optimizer
	period, stops uint64
	version       int64
}

// averagingLayer is averaging for a Layerwise optimizer.
type averagingLayer struct {
	averaging
	layer Layerwise
}

func averaged(o Optimizer, c Config) Optimizer {
	a := averaging{o, uint64(c.AverageSteps), uint64(max(c.AverageStops, 1)), c.Version}
	if l, ok := o.(Layerwise); ok {
		return averagingLayer{a, l}
	}
	return a
}

// Slots adds one for each weight.
func (o averaging) Slots(n int) int { return o.Optimizer.Slots(n) + n }

// Update implements Optimizer. It must be called for every step.
func (o averaging) Update(w, slots, g []float32, s Step) {
	own, average := slots[:len(slots)-len(w)], slots[len(slots)-len(w):]
	o.before(w, average, s.T)
	o.Optimizer.Update(w, own, g, s)
	o.after(w, average, s.T)
}

// stopsAt reports whether a step is a stop. They are spread as a job's validations are.
func (o averaging) stopsAt(step uint64) bool { return step%o.period*o.stops%o.period < o.stops }

// before brings the weights back if the average has stood in for them.
func (o averaging) before(w, average []float32, step uint64) {
	if step > 1 && o.stopsAt(step-1) {
		exchange(w, average)
	}
}

// after moves the average, and lets it stand in for the weights at a stop.
func (o averaging) after(w, average []float32, step uint64) {
	since, stop := (step-1)%o.period+1, o.stopsAt(step)
	if since%averageEvery != 0 && !stop {
		return
	}
	steps := (since-1)%averageEvery + 1 // since the average has last moved
	share := float32(min(1, float64(steps)/float64(averageSpan*float64(step))))
	if o.version >= 2 { // the network's average must span the same steps as that of the rows, or the two fit together less well
		share = float32(1 - averageKept(step-steps, step))
	}
	kernel.Scale(1-share, average)
	kernel.Axpy(share, w, average)
	if stop {
		exchange(w, average)
	}
}

func exchange(a, b []float32) {
	for i := range a {
		a[i], b[i] = b[i], a[i]
	}
}

// Norms implements Layerwise.
func (o averagingLayer) Norms(w, slots, g []float32, s Step) (weight2, direction2 float32) {
	return o.layer.Norms(w, slots[:len(slots)-len(w)], g, s)
}

// Ratio implements Layerwise.
func (o averagingLayer) Ratio(weight2, direction2 float64) float32 {
	return o.layer.Ratio(weight2, direction2)
}
