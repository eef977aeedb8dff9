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

// TellingSamples returns how many of an output's records count toward its mean. A skewed amount has its sum in a few records, as a rare
// label has, so they count by the square of the mean over the deviation. For a rare label, that would be the number of positives.
func (h *Head) TellingSamples(output int, samples uint64) uint64 {
	d, ok := h.tasks[h.Outputs[output].task].objective.(deviance)
	if !ok || d.power == 0 {
		return samples
	}
	ratio := min(1, float64(d.mean)/float64(d.deviation))
	return uint64(float64(samples) * ratio * ratio)
}

// offsetTo returns 0 for a mean that no offset can reach.
func (t *headTask) offsetTo(mean float64, c *eval.Collector, r eval.Result) (offset float64) {
	switch o := t.objective.(type) {
	case logistic:
		if 0 < mean && mean < 1 {
			_, offset, _ = c.Platt(o.slope, mean)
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
