package trainer

import "slices"

// restGradients clears the input gradients of the fields that job.Job.RestingFields names.
func (t *Trainer) restGradients() {
	for _, field := range t.resting {
		for c, column := range t.plan.Columns {
			for at := field * column.Width; at < len(t.dInput[c]); at += len(t.plan.Fields) * column.Width {
				clear(t.dInput[c][at:][:column.Width])
			}
		}
	}
}

// restCounters clears what a lane adds to the counters of those fields.
func (t *Trainer) restCounters(c *statistics) {
	for i := range c.counters {
		if slices.Contains(t.resting, t.plan.Counters[i].Statistics[0].Field) {
			clear(c.counters[i].grads)
		}
	}
}
