package gate

import (
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/worker/report"
)

// A period passes, is damaged, or is only unusual. The reference has only periods that have passed, so a real change would be unusual
// for ever. A fault of the data is usually repaired within days. So some unusual periods in a row pass if they resemble each other.

// walk judges some periods in their order.
type walk struct {
	*examination
	selected  selection
	reference *history
	// prompt are the tasks whose labels are complete in a period whose other labels are not.
	prompt []string
	// row has the unusual periods in a row that resemble each other.
	row []*measured
}

// step judges the next period. It returns those that now pass: this one, all of a lasting change, or none.
func (w *walk) step(m *measured) (passed []*measured) {
	var broken []report.GateFailure
	if !m.trusted {
		broken = w.brokenPromptLabels(m)
		m.failures = append(w.failures(m, *w.reference, w.selected), broken...)
	}
	m.plausible = len(m.failures) > 0 && len(broken) == 0 && w.Accepts() && w.log.job == nil && m.Records > 0 && len(w.damage(m, *w.reference, w.selected)) == 0
	switch {
	// A history is what it is, with its weekends and its changes.
	case len(m.failures) == 0 || m.plausible && w.Followed && w.current == nil:
		w.row, passed = nil, []*measured{m}
	case m.plausible: // a damaged day does not end a row
		passed = w.extendRow(m)
	}
	for _, p := range passed {
		p.failures, p.plausible = nil, false
	}
	if m.unprepared && w.Accepts() {
		m.AUC = nil // as a reference it would let scrambled labels pass
	}
	return passed
}

// brokenPromptLabels checks the labels that a job with a label delay learns at once. Whether they are unusual is judged when the
// period has matured.
func (w *walk) brokenPromptLabels(m *measured) []report.GateFailure {
	own := *m
	own.Tasks = slices.DeleteFunc(slices.Clone(m.Tasks), func(t report.TaskStats) bool { return !slices.Contains(w.prompt, t.Task) })
	if len(own.Tasks) == 0 {
		return nil
	}
	return w.damage(&own, *w.reference, func(k periodCheck) bool { return k.labels })
}

// extendRow returns the row if an unusual period makes it a lasting change.
func (w *walk) extendRow(m *measured) (accepted []*measured) {
	var others history
	for _, other := range w.row {
		others.add(other.FileStats)
	}
	// A few days are a narrow reference, so they decide only about the checks that the period has failed.
	failed := func(k periodCheck) bool { return m.hasFailed(k.name) }
	if trial := *m; len(w.row) > 0 && len(w.failures(&trial, others, failed)) > 0 {
		w.row = nil
	}
	if w.row = append(w.row, m); len(w.row) < timespan.LastingPeriods {
		return nil
	}
	accepted, w.row = w.row, nil
	if m.hasFailed(job.CheckFileAUC) { // a model that is left guessing for so long has met the labels of another column
		for _, p := range accepted {
			p.plausible = false
		}
		return nil
	}
	if m.hasFailed(job.CheckLabelRate) {
		w.shift = job.LabelShift{Time: w.reference.endBefore(accepted[0].Oldest), Before: w.reference.meanLabel(0)}
	}
	why := accepted[0].failures[0].Reason
	for _, p := range accepted {
		p.accepted = why
	}
	w.note("a lasting change is accepted, because %d periods in a row from %s on resemble each other: %s", len(accepted), accepted[0].Name, why)
	return accepted
}

func (m *measured) hasFailed(check string) bool {
	return slices.ContainsFunc(m.failures, func(f report.GateFailure) bool { return f.Check == check })
}

// endBefore is when the last period before a time has ended, or 0. Those in between may belong to a change that is accepted later.
func (h history) endBefore(at int64) (end int64) {
	for _, f := range h.files {
		if f.Time > 0 && f.Time < at {
			end = max(end, f.Time+1)
		}
	}
	return end
}

// enter adds what has become of some periods to the verdict and to the findings. counted says that all their records were measured.
func (e *examination) enter(all []*measured, counted bool) {
	for _, m := range all {
		m.Failed = len(m.failures) > 0
		e.verdict.Failures = append(e.verdict.Failures, m.failures...)
		finding := Finding{Name: m.Name, Files: m.files, Plausible: m.plausible, Accepted: m.accepted}
		finding.Refit = m.accepted != "" && len(m.misfits) > 0
		finding.Short = m.partial && m.Failed || m.few && len(m.failures) == 1 && !e.Accepts()
		if !m.Failed {
			finding.Files = m.files[:1]
		}
		if counted {
			finding.Records, finding.Digest = m.Records, m.Digest
		}
		if counted || m.Failed || m.accepted != "" {
			e.findings = append(e.findings, finding)
		}
	}
}
