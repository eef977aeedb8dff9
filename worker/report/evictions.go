package report

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
)

// rowOverhead is about what a training budget charges for the key of a row and its place in the index.
const rowOverhead = 32

// addEvictions warns if the training budget has evicted rows. No score of the run shows what that has cost.
func (r *Result) addEvictions(j *job.Job) {
	budget := j.Spec.Budget.TrainingBytes()
	var left, kept uint64
	for _, c := range r.IDs {
		left += c.Expired
		kept += c.Rows
	}
	if budget == 0 || left == 0 {
		return
	}
	rows := show.Grouped(left) + " rows"
	if expires(j) { // the servers count both together, but tables that are half empty have lost nothing to the budget
		if 2*(r.tableBytes()+rowOverhead*kept) < uint64(budget) {
			return
		}
		rows += ", including any that have expired,"
	}
	r.Evicted = left
	smaller := "lower spec.model.embedding_dim"
	if j.Spec.Data.HasStatistics() {
		smaller = "remove the fields with a statistic, or " + smaller
	}
	r.Warnings = append(r.Warnings, fmt.Sprintf("the training budget of %s has evicted %s and kept %s, which may have cost accuracy; "+
		"raise --training-budget, or fit more ids into it: %s", j.Spec.Budget.Training, rows, show.Grouped(kept), smaller))
}

// expires reports whether rows of a job may also have left because of their age.
func expires(j *job.Job) bool {
	bySteps := j.Spec.Embedding.ExpireSteps > 0 || slices.ContainsFunc(j.Spec.Data.Fields, func(f job.Field) bool { return f.ExpireSteps > 0 })
	u := j.Spec.Updates
	byDays := u != nil && u.Calendar != nil && u.Calendar.EvictBefore > 0
	return bySteps || byDays
}

// tableBytes returns the size of all embedding tables with their optimizer state.
func (r *Result) tableBytes() (bytes uint64) {
	for _, t := range r.Tables {
		if t.Rows > 0 {
			bytes += t.StateBytes
		}
	}
	return bytes
}
