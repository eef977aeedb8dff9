package optim

import "github.com/fathom-train/fathom/compute/kernel"

// Without a gradient, weights and moments decay into subnormal numbers, and rounding keeps them there for good. Intel
// processors compute with those about 25 times as slowly. So version 2 stores zero in place of anything below these bounds.
const (
	// leastWeight is high enough that the products of weights in a model stay normal too.
	leastWeight = 0x1p-40
	// leastSlot is lower, because second moments are squares.
	leastSlot = 0x1p-100
)

// flushing applies the bounds after every update of another optimizer.
type flushing struct{ Optimizer }

// flushingLayer is flushing for a Layerwise optimizer.
type flushingLayer struct{ Layerwise }

func flushed(o Optimizer) Optimizer {
	if l, ok := o.(Layerwise); ok {
		return flushingLayer{l}
	}
	return flushing{o}
}

// Update implements Optimizer.
func (o flushing) Update(w, slots, g []float32, s Step) {
	o.Optimizer.Update(w, slots, g, s)
	kernel.Flush(w, leastWeight)
	kernel.Flush(slots, leastSlot)
}

// Update implements Optimizer.
func (o flushingLayer) Update(w, slots, g []float32, s Step) {
	flushing{o.Layerwise}.Update(w, slots, g, s)
}
