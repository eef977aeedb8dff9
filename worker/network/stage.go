package network

import "slices"

// stage stands between the rows of a slot and the model. Plain training has none: searches
// add them, and so does what they have found.
type stage interface {
	// open changes what the model sees: a stage of the rows what of them is gathered, one
	// of the input what was gathered. train says that a step is trained, else it is scored.
	open(s *Slot, input [][]float32, train bool)
	// gradient is the backward pass of open. It turns the gradients of the input, or of the
	// rows, in place, and sets those of the tensors that the stage has of its own.
	gradient(s *Slot, dInput [][]float32)
}

// Gather fills the model's input with the rows of a slot that is scored.
func (net *Network) Gather(s *Slot) { net.gather(s, false) }

// gather fills the model's input with the values of the slot's rows.
func (net *Network) gather(s *Slot, train bool) {
	for i := range s.tables { // without a stage, the model sees the rows as they are
		if r := &s.tables[i]; len(r.seen) > 0 { // the lanes of a group have no stages, and only read their shared rows
			r.seen = r.seen[:0]
		}
	}
	for _, g := range net.ofRows {
		g.open(s, nil, train)
	}
	net.gatherRows(s)
	for _, g := range net.ofInput {
		g.open(s, net.input, train)
	}
}

// scatter is the backward pass of gather: it adds the gradients of the model's input to
// those of the slot's rows.
func (net *Network) scatter(s *Slot) {
	for _, v := range slices.Backward(net.ofInput) {
		v.gradient(s, net.dInput)
	}
	net.restGradients()
	net.scatterRows(s)
	for _, v := range slices.Backward(net.ofRows) {
		v.gradient(s, nil)
	}
}

// restGradients clears the input gradients of the fields that job.Job.UntrainedFields names.
func (net *Network) restGradients() {
	for _, field := range net.untrained {
		for c, column := range net.Plan.Columns {
			for at := field * column.Width; at < len(net.dInput[c]); at += len(net.Plan.Fields) * column.Width {
				clear(net.dInput[c][at:][:column.Width])
			}
		}
	}
}
