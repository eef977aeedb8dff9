package encode

import (
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/block"
)

// shiftLabels adjusts the rows from before a job.LabelShift. Weighting the positives moves every logit by the same amount.
func (e *Encoder) shiftLabels(rec arrow.Record) {
	if e.Schema.Shifted == nil {
		return
	}
	shift, tasks := e.Schema.Shift, e.Schema.Tasks
	binary := len(tasks) == 0 || tasks[0].Binary
	factor := shift.After / shift.Before
	if binary {
		factor *= (1 - shift.Before) / (1 - shift.After)
	}
	if binary && len(e.samples) == 0 {
		e.samples = slices.Repeat([]float32{1}, len(e.Labels))
	}
	for r, label := range e.Labels {
		if binary && label != block.LabelPositive {
			continue
		}
		switch at, ok := e.timeOf(rec, e.Schema.Shifted, r); {
		case !ok || at >= shift.Time:
		case binary:
			e.samples[r] *= float32(factor)
		default:
			e.Targets[r*len(tasks)] *= float32(factor)
		}
	}
}
