package gate

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report"
)

// With a label delay, a job trains on records of earlier files, whose labels were not complete when those files were checked.
// So the labels are checked when they have matured, and are compared with those that matured before them.

func onlyMatured(d job.Data) bool {
	return d.LabelDelay != nil && d.LabelDelay.Window.Checked == job.MaturedRecords
}

// checkMatured checks the labels of the records that the job has trained on, period by period. It returns the reference for the next job.
func (e *examination) checkMatured(ctx context.Context, before []report.FileStats, measureOnly bool) ([]report.FileStats, error) {
	if delay := e.Job.Spec.Data.LabelDelay; !delay.Waits() || delay.Open() {
		return nil, nil
	}
	all, err := e.measureMatured(ctx)
	if err != nil {
		return nil, err
	}
	return e.judgeMatured(all, before, measureOnly), nil
}

// judgeMatured is checkMatured for periods that have been measured.
func (e *examination) judgeMatured(all []*measured, before []report.FileStats, measureOnly bool) []report.FileStats {
	var most int64
	for _, m := range all {
		most = max(most, m.Records)
	}
	// The window has only grazed a small period, and the chance of so few labels would widen the usual range. But a lasting
	// change may well make the days smaller.
	counts := func(m *measured) bool { return 2*m.Records >= most || m.accepted != "" }
	reference := history{files: slices.Clone(before), modelAUC: e.history.modelAUC, heldOut: e.history.heldOut}
	w := &walk{examination: e, selected: func(k periodCheck) bool { return k.labels }, reference: &reference}
	for _, m := range all {
		m.trusted, m.Cardinality = measureOnly, nil
		for _, passed := range w.step(m) {
			if counts(passed) {
				reference.add(passed.FileStats)
			}
		}
	}
	e.enter(all, false)
	next := history{files: slices.Clone(before)}
	for _, m := range all {
		if counts(m) {
			next.add(m.FileStats) // a model that has failed is continued only if somebody has released it
		}
	}
	return next.files
}

// measureMatured measures the periods with matured records, oldest first. Of a history from scratch, it takes only the last ones.
func (e *examination) measureMatured(ctx context.Context) (all []*measured, err error) {
	d := e.Job.Spec.Data.Checking(job.MaturedRecords)
	d.Train = slices.Concat(d.LabelDelay.Window.Earlier, d.Train)
	periods, err := e.periodsIn(ctx, d)
	if err != nil {
		return nil, err
	}
	var bytes int64
	for _, p := range slices.Backward(periods) {
		bytes += p.bytes
		if e.current == nil && (len(all) == window || bytes > measuredBytes) {
			break
		}
		m, err := e.measure(ctx, d, p, e.current != nil)
		if isInput(err) {
			e.failUnreadable(p, err)
			continue
		} else if err != nil {
			return nil, err
		}
		if m.Records > 0 {
			all = append(all, m)
		}
	}
	slices.Reverse(all)
	return all, nil
}
