package gate

import (
	"slices"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
)

// The reference has only periods that have passed, so a real change would fail for ever. A fault of the data is usually repaired
// within days, or it looks broken. So some periods in a row pass together if they resemble each other.

// lastingChange has the failed periods in a row that resemble each other.
type lastingChange struct {
	// check is what they have failed. counted says that it has looked at all of their records.
	check   func(checks, *measured, history) bool
	counted bool
	periods []*measured
	// findings has the place of each one's.
	findings []int
}

// apart returns the checks with a verdict of their own.
func (c checks) apart() checks {
	c.verdict = &report.Verdict{}
	return c
}

// outcomes reports whether a period passes the checks of its labels.
func (c checks) outcomes(m *measured, h history) bool {
	before := len(c.verdict.Failures)
	c.labels(m, h)
	c.quality(m, h)
	return len(c.verdict.Failures) == before
}

// damage returns the failures that no real change explains: labels that have vanished or are scrambled, and duplicates.
func (c checks) damage(m *measured, h history, labelled bool) []report.GateFailure {
	c = c.apart()
	c.LabelRateRatio = max(c.LabelRateRatio, lostRatio)
	c.duplicates(m, h)
	if labelled {
		c.outcomes(m, h)
	}
	return c.verdict.Failures
}

// follow notes the finding about a period that has been checked against a history. It returns the periods that now join that:
// this one if it has passed, all of a lasting change, or none.
func (e *examination) follow(change *lastingChange, p period, m *measured, h history) []*measured {
	finding := Finding{Name: m.Name, Files: p.files}
	if change.counted {
		finding.Records, finding.Digest = m.Records, m.Digest
	}
	if m.unprepared && e.Accepts() {
		defer func() { m.AUC = nil }() // as a reference it would let scrambled labels pass
	}
	if !m.Failed {
		change.periods, change.findings = nil, nil
		finding.Files = p.files[:1]
		if change.counted {
			e.findings = append(e.findings, finding)
		}
		return []*measured{m}
	}
	finding.Short = m.few && len(e.failuresOf(m.Name)) == 1
	finding.Plausible = e.Accepts() && e.log.job == nil && m.Records > 0 && len(e.damage(m, h, !e.delayed || !change.counted)) == 0
	e.findings = append(e.findings, finding)
	if !finding.Plausible { // a broken day does not end a change
		return nil
	}
	var others history
	for _, other := range change.periods {
		others.add(other.FileStats)
	}
	if trial := *m; len(change.periods) > 0 && !change.check(e.apart(), &trial, others) {
		change.periods, change.findings = nil, nil
	}
	change.periods = append(change.periods, m)
	change.findings = append(change.findings, len(e.findings)-1)
	if len(change.periods) < job.LastingPeriods {
		return nil
	}
	return e.accept(change)
}

// accept takes back the failures of a lasting change.
func (e *examination) accept(change *lastingChange) (accepted []*measured) {
	first := change.periods[0]
	why := e.failuresOf(first.Name)[0].Reason
	for i, m := range change.periods {
		m.Failed = false
		e.verdict.Failures = slices.DeleteFunc(e.verdict.Failures, func(f report.GateFailure) bool {
			return f.File == m.Name && (change.counted || f.Check == job.CheckLabelRate) // its features were checked by themselves
		})
		f := &e.findings[change.findings[i]]
		f.Files, f.Short, f.Plausible, f.Accepted = f.Files[:1], false, false, why
	}
	e.note("a lasting change is accepted, because %d periods in a row from %s on resemble each other: %s", len(change.periods), first.Name, why)
	accepted, change.periods, change.findings = change.periods, nil, nil
	return accepted
}
