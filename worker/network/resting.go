package network

import "slices"

// restGradients clears the input gradients of the fields that job.Job.RestingFields names.
func (net *Network) restGradients() {
	for _, field := range net.resting {
		for c, column := range net.Plan.Columns {
			for at := field * column.Width; at < len(net.dInput[c]); at += len(net.Plan.Fields) * column.Width {
				clear(net.dInput[c][at:][:column.Width])
			}
		}
	}
}

// restCounters clears what a lane adds to the counters of those fields.
func (net *Network) restCounters(c *statistics) {
	for i := range c.counters {
		if slices.Contains(net.resting, net.Plan.Counters[i].Statistics[0].Field) {
			clear(c.counters[i].grads)
		}
	}
}
