package gate

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// hasSeen reports whether the new model has trained on a held-out split, in its final stage.
func (e *examination) hasSeen(split string) bool {
	return e.Measured != "" && slices.Contains(e.Job.FinalSplits(), split)
}

// withUnseeing calls do with the new model m, or with the full model from before the final stage if that has trained on a held-out split.
func (e *examination) withUnseeing(ctx context.Context, split string, m *probe.Model, do func(*probe.Model) error) error {
	if !e.hasSeen(split) {
		return do(m)
	}
	c := e.Candidate
	c.Open = nil // it knows only the models of the store
	return c.withModel(ctx, e.Measured, do)
}

// checkValidation checks the validation files that the final stage has trained on, as training files are. They are no part of
// the reference, and their size is their own.
func (e *examination) checkValidation(ctx context.Context, measureOnly bool) error {
	d := e.Job.Spec.Data
	if measureOnly || len(d.Valid) == 0 || !e.hasSeen("valid") {
		return nil
	}
	d.Train, d.Valid, d.Test = d.Valid, nil, nil
	selected := func(k periodCheck) bool {
		return ofNewPeriods(d.LabelDelay.Waits())(k) && k.name != job.CheckRecords && k.name != job.CheckDuplicates
	}
	periods, err := e.periodsIn(ctx, d)
	if err != nil {
		return err
	}
	for _, p := range periods {
		m, err := e.measure(ctx, d, p, true)
		if isInput(err) {
			e.failUnreadable(p, err)
			continue
		} else if err != nil {
			return err
		}
		e.verdict.Failures = append(e.verdict.Failures, e.failures(m, e.history, selected)...)
	}
	return nil
}
