package gate

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// retrains reports whether a model from scratch is compared with the one that it replaces. That of an event log has the check of its lists.
func (c Candidate) retrains() bool {
	return c.Replaces != "" && c.Job.Spec.From == nil && c.Job.Spec.Data.Events == nil
}

// compareRetrained checks a model from scratch against the one that it replaces.
func (e *examination) compareRetrained(ctx context.Context) error {
	before, err := load(ctx, e.Replaces)
	if err != nil {
		return err
	}
	return e.withModel(ctx, e.Replaces, func(current *model) error {
		e.setCurrent(current)
		if len(e.shared) > 0 { // else its labels mean something else
			e.compareFiles(history{files: cmp.Or(before, &record{}).Files})
		}
		split := heldOutSplit(e.Job.Spec.Data)
		if split == "" || len(e.shared) == 0 {
			e.note("the new model is not compared with the current one, because the job holds out no records or has other tasks")
			return nil
		}
		return e.withUnseeing(ctx, split, func(trained *model) error { return e.compareWithReported(ctx, trained, split) })
	})
}

// compareFiles compares only labels and missing values, because the job may have any number of the earlier files again.
func (e *examination) compareFiles(reference history) {
	for _, file := range e.verdict.Files {
		if file.Records == 0 || slices.ContainsFunc(reference.files, func(f report.FileStats) bool { return sameRecords(f, file) }) {
			continue
		}
		found := e.failures(&measured{FileStats: file}, reference, func(k periodCheck) bool { return k.name == job.CheckLabelRate || k.name == job.CheckMissing })
		e.verdict.Failures = append(e.verdict.Failures, found...)
	}
}

// compareWithReported compares the AUCs of the two models. The current one may have trained on the held-out records, and its
// own job may have had easier ones. So the new model fails only if it is worse than both figures.
func (e *examination) compareWithReported(ctx context.Context, trained *model, split string) error {
	reported, err := reportedAUC(ctx, e.Replaces)
	if err != nil {
		return err
	}
	was, now, err := e.scoreBoth(ctx, trained, e.Job.Spec.Data, split)
	if err != nil {
		return err
	}
	if was == nil || reported == 0 {
		e.note("the current model has no AUC to compare with: it held out no records, or cannot read the new ones")
		return nil
	}
	e.verdict.Models = comparison(was, now, split)
	// With too few records of a label the standard error is NaN, and the comparisons are false.
	chance := float64(sigmas * was.AUCError(now.Score))
	if min(was.AUC, reported)-now.AUC > max(e.ModelAUCDrop, chance) {
		e.fail(report.GateFailure{Check: job.CheckModelAUC}, "the new model has an AUC of %.4f on the %s split, and the current one %.4f", now.AUC, split, was.AUC)
	}
	if reported-was.AUC > max(leastAUCDrop, chance, e.FileAUCDrop*(reported-0.5)) {
		e.fail(report.GateFailure{Check: job.CheckFileAUC}, "the current model's AUC on the new %s split is %.4f, and was %.4f on its own data", split, was.AUC, reported)
	}
	return nil
}

// reportedAUC is what a published model has reached on held-out records before it trained on them; 0: unknown.
func reportedAUC(ctx context.Context, model string) (float64, error) {
	r, err := report.Read(ctx, checkpoint.Join(model, report.ResultFile))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	for _, split := range []string{"test", "valid"} {
		if q, ok := r.Measured()[split]; ok && q.AUC.Defined() {
			return float64(q.AUC), nil
		}
	}
	return 0, nil
}
