package dataset

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestRecordsBeforeALabelShiftAreAdjusted(t *testing.T) {
	const text = "label,a,w,day\n1,x,2,2026-01-01\n0,x,2,2026-01-01\n1,x,2,2026-01-02\n1,x,2,\n"
	const january2 = 1767312000
	d := newest(job.FormatCSV, fields("a")...)
	d.LabelShift = &job.LabelShift{Column: "day", Time: january2, Before: 0.5, After: 0.2} // the odds fall to a quarter
	if b := all(t, mustOpen(t, text, d), "train"); !slices.Equal(b.Samples, []float32{0.25, 1, 1, 1}) {
		t.Errorf("the weights are %v", b.Samples)
	}
	d.Weight = "w"
	if b := all(t, mustOpen(t, text, d), "train"); !slices.Equal(b.Samples, []float32{0.5, 2, 2, 2}) {
		t.Errorf("with a column of weights, they are %v", b.Samples)
	}
	d.Weight, d.Label = "", ""
	d.Tasks = []job.Task{job.Task{Name: "w", Type: "regression"}.WithDefaults()}
	if b := all(t, mustOpen(t, text, d), "train"); !slices.Equal(b.Targets, []float32{0.8, 0.8, 2, 2}) || len(b.Samples) > 0 {
		t.Errorf("the amounts are %v, with the weights %v", b.Targets, b.Samples)
	}
}
