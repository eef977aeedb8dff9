package model

import (
	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
)

// Levelled returns the tasks with the offsets that give each output a mean prediction on the records of an evaluation. Its
// collector must keep the slopes. Classes have no offset, and stay as they are.
func (h *Head) Levelled(c *eval.Collector, r eval.Result, means []float64) (tasks []Task) {
	for _, t := range h.tasks {
		if t.own < len(r.Parts) && r.Parts[t.own].Samples > 0 && r.Invalid == 0 {
			t.Slope = t.slope
			t.Offset += float32(t.offsetTo(means[t.own], c.Part(t.own), r.Parts[t.own]))
		}
		tasks = append(tasks, t.Task)
	}
	return tasks
}

// offsetTo returns 0 for a mean that no offset can reach.
func (t *headTask) offsetTo(mean float64, c *eval.Collector, r eval.Result) (offset float64) {
	switch o := t.objective.(type) {
	case logistic:
		if 0 < mean && mean < 1 {
			_, offset, _ = c.PlattAtRate(o.slope, mean)
		}
	case deviance:
		if o.power == 0 {
			offset = (mean - r.MeanScore) / float64(o.deviation)
		} else if mean > 0 && r.MeanScore > 0 {
			offset = kernel.Ln(mean / r.MeanScore)
		}
	}
	return offset
}
