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

// withUnseeing calls do with the new model as it was before it had seen a held-out split.
func (e *examination) withUnseeing(ctx context.Context, split string, do func(*probe.Model) error) error {
	if !e.hasSeen(split) {
		return do(e.trained)
	}
	c := e.Candidate
	c.Open = nil // it knows only the models of the store
	return c.withModel(ctx, e.Measured, do)
}

// compareHeldOut compares the models on a held-out split. If the new model has trained on it, the verdict has the comparison
// with the measured one. The new model must pass too: on records that it has seen, only a failure means something.
func (e *examination) compareHeldOut(ctx context.Context, d job.Data, split string) error {
	failures := len(e.verdict.Failures)
	if err := e.compareOn(ctx, e.trained, d, split, split); err != nil || !e.hasSeen(split) || len(e.verdict.Failures) > failures {
		return err
	}
	if e.verdict.Models == nil { // the split was of no use, so it is of none for the measured model either
		return nil
	}
	e.note("the models are compared before the final stage, in which the new one has trained on the %s split", split)
	return e.withUnseeing(ctx, split, func(m *probe.Model) error { return e.compareOn(ctx, m, d, split, split) })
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
