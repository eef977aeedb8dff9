package explain

import (
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
)

const (
	// manyNew is the share of the validation records with a new id from which on the model misses much. Still later ones have more.
	manyNew = 0.25
	// importantAUC is what an id must add to the AUC of the records in which it is known.
	importantAUC = 0.01
)

// newIDWarnings names the important ids that many later records have new values of.
func newIDWarnings(r *report.Result, j *job.Job) (warnings []string) {
	d := j.Spec.Data
	if r.Importance == nil || j.Spec.From != nil || j.TimeColumn() == "" || d.Holdout.Random() {
		return nil
	}
	for _, f := range d.ResolvedFields() {
		id := f.Type == "categorical" && f.Sequence+f.Statistic == "" && !f.ExpectsNewValues()
		counted := slices.IndexFunc(r.Fields, func(of report.Field) bool { return of.Name == f.Name && of.Unknown != nil })
		shuffled := slices.IndexFunc(r.Importance.Features, func(of report.Feature) bool { return of.Name == f.Column })
		if !id || counted < 0 || shuffled < 0 {
			continue
		}
		if unknown := *r.Fields[counted].Unknown; unknown >= manyNew && r.Importance.Features[shuffled].AUCLoss > importantAUC*(1-unknown) {
			warnings = append(warnings, fmt.Sprintf("%s is important, but %.0f%% of the later records have a value that is unknown to the model; %s", f.Name, 100*unknown, dataset.NewIDsAdvice))
		}
	}
	return warnings
}
