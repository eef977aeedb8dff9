package trainer

import "slices"

// stage stands between the rows of a slot and the model. Plain training has none: searches
// add them, and so does what they have found.
type stage interface {
	// open changes what the model sees: a stage of the rows what of them is gathered, one
	// of the input what was gathered. train says that a step is trained, else it is scored.
	open(s *slot, input [][]float32, train bool)
	// gradient is the backward pass of open. It turns the gradients of the input, or of the
	// rows, in place, and sets those of the tensors that the stage has of its own.
	gradient(s *slot, dInput [][]float32)
}

// gather fills the model's input with the values of the slot's rows.
func (t *Trainer) gather(s *slot, train bool) {
	s.showAll()
	for _, g := range t.ofRows {
		g.open(s, nil, train)
	}
	t.gatherRows(s)
	for _, g := range t.ofInput {
		g.open(s, t.input, train)
	}
}

// scatter is the backward pass of gather: it adds the gradients of the model's input to
// those of the slot's rows.
func (t *Trainer) scatter(s *slot) {
	for _, v := range slices.Backward(t.ofInput) {
		v.gradient(s, t.dInput)
	}
	t.restGradients()
	t.scatterRows(s)
	for _, v := range slices.Backward(t.ofRows) {
		v.gradient(s, nil)
	}
}
