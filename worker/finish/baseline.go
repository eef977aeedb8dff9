package finish

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/explain"
	"github.com/fathom-train/fathom/worker/report"
)

// baseline trains a job's linear baseline once, for whichever asks first: the publishing gate or the explanation.
type baseline struct {
	job *job.Job

	mu      sync.Mutex
	trained bool
	linear  *report.Linear
}

// linear returns the linear baseline, or nil if the job gets none.
func (m *Model) linear(ctx context.Context) (_ *report.Linear, err error) {
	b := m.baseline
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.trained {
		b.linear, err = explain.Baseline(m.snapshot.Pin(ctx), m.Result, b.job)
		b.trained = err == nil
	}
	return b.linear, err
}

// behindBaseline is gate.Candidate.Baseline. A baseline that cannot be trained fails no model, and the explanation warns of that.
func (m *Model) behindBaseline(ctx context.Context) ([]report.GateFailure, error) {
	linear, err := m.linear(ctx)
	if ctx.Err() != nil || bucket.Passing(err, false) {
		return nil, cmp.Or(err, ctx.Err())
	}
	return m.Result.BehindLinear(linear, m.Job), nil
}

// JudgeScores returns the verdict on a model that no store judges, or nil if it passes. It runs on a cluster's client, which may
// have no access to an object store, so the linear baseline counts only if this machine has the files.
func (m *Model) JudgeScores(ctx context.Context) (*report.Verdict, error) {
	d := m.Job.Spec.Data
	remote := slices.ContainsFunc(slices.Concat([]string{d.Root}, d.Train, d.Valid, d.Test), bucket.IsURL)
	if remote || discovery.Present(ctx, d) != nil {
		return m.ByOwnScores(), nil
	}
	return m.ByScores(ctx)
}
