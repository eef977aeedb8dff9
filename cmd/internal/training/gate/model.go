package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/fathom-train/fathom/cmd/internal/analysis/probe"
	"github.com/fathom-train/fathom/cmd/internal/inference/artifact"
	"github.com/fathom-train/fathom/cmd/internal/platform/fault"
	"github.com/fathom-train/fathom/cmd/internal/reporting/report"
	"github.com/fathom-train/fathom/cmd/internal/training/checkpoints"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/shard"
)

// model is an exported model, which scores records as a server would.
type model struct{ *probe.Model }

// locate returns the checkpoint or artifact that a job has continued from. The job may name a model store, whose
// newest model may be another one by now.
func locate(ctx context.Context, from *job.From) (string, error) {
	newest, err := artifact.Newest(ctx, from.Model)
	if newest == "" || err != nil {
		return from.Model, err
	}
	same, err := artifact.CheckpointOf(ctx, from.Model, from.StateHash)
	return cmp.Or(same, newest), err
}

// withModel opens the artifact or checkpoint at a location. do gets nil for "".
func (c Candidate) withModel(ctx context.Context, location string, do func(*model) error) error {
	if location == "" {
		return do(nil)
	}
	with := func(a *export.Artifact, j *job.Job) error {
		m, err := probe.Open(a, j)
		if err != nil {
			return err
		}
		return do(&model{m})
	}
	open := func(location string) error {
		a, j, err := artifact.OpenAt(ctx, location)
		if err != nil {
			return err
		}
		return errors.Join(with(a, j), a.Close())
	}
	var source *checkpoint.Source
	err := checkpoints.WithBucket(ctx, location, func(b checkpoint.Bucket) (err error) {
		source, err = checkpoint.ReadSource(ctx, b)
		return err
	})
	switch {
	case errors.As(err, new(*bucket.Error)) || ctx.Err() != nil:
		return cmp.Or(err, ctx.Err())
	case err != nil: // it is gone or damaged
		return fault.Input(fmt.Errorf("%s: %w", Name(location), err))
	case source.Artifact:
		return open(location)
	}
	if c.Open != nil {
		a, err := c.Open(ctx, location)
		if err != nil {
			return err
		}
		if a != nil {
			j, err := artifact.JobOf(a)
			if err != nil {
				return fault.Input(err)
			}
			return with(a, j)
		}
	}
	return artifact.InScratch(func(dir string) error {
		if _, err := artifact.FromCheckpoint(ctx, location, dir); err != nil {
			return err
		}
		return open(dir)
	})
}

// heldOutAUC is the AUC that the model's own job has reported; 0: none.
func (m *model) heldOutAUC() float64 {
	test, _ := m.Artifact.Manifest.Score("test")
	valid, _ := m.Artifact.Manifest.Score("valid")
	return cmp.Or(test.AUC, valid.AUC)
}

// knows reports which of a field's keys, in ascending order, have a row. A nil model knows none.
func (m *model) knows(field int, keys []shard.Key) ([]bool, error) {
	known := make([]bool, len(keys))
	if m == nil {
		return known, nil
	}
	tables, _ := m.Plan.Holders(field)
	for _, table := range tables {
		has, err := m.Artifact.Has(table, keys)
		if err != nil {
			return nil, err
		}
		for i := range known {
			known[i] = known[i] || has[i]
		}
	}
	return known, nil
}

// score scores a sample. Its AUC is NaN if all records have one label, so that no comparison with it holds.
func (m *model) score(ctx context.Context, sample *probe.Records) (*probe.Score, error) {
	s, err := probe.ScoreOf(ctx, m.Job, m.Artifact, m.Dense, sample.Pieces)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), fault.Input(err)) // a score is not a number
	}
	if s.OneLabel() {
		s.AUC = math.NaN()
	}
	return s, nil
}

// compareModels scores the same records with the current and the new model.
func (e *examination) compareModels(ctx context.Context) error {
	if e.trained == nil {
		e.note("the new model is not compared with the current one, because the run kept neither an artifact nor a checkpoint")
		return nil
	}
	d, split, name := e.Job.Spec.Data, "test", "test"
	switch {
	case len(d.Test) > 0 || d.Holdout.Tests():
	case len(d.Valid) > 0 || d.Holdout.Validates():
		split, name = "valid", "valid"
	default:
		d, name = asTest(d, d.Train...), "train"
		e.note("the job holds out no records, so the models are compared on training records, which cannot reveal overfitting")
	}
	sample, err := readSample(ctx, d, split)
	if err != nil {
		return err
	}
	now, err := e.trained.score(ctx, sample)
	if err != nil {
		return err
	}
	if sample, err = e.readFor(ctx, e.current, d, split, sample); sample == nil {
		return err
	}
	was, err := e.current.score(ctx, sample)
	if err != nil {
		return err
	}
	e.models(was, now, name)
	return nil
}

// models checks the new model's metrics against the current model's, on the same records.
func (c checks) models(was, now *probe.Score, split string) {
	c.verdict.Models = &report.ModelComparison{Split: split, Records: int64(len(now.Losses)),
		CurrentAUC: report.Measure(was.AUC), NewAUC: report.Measure(now.AUC), CurrentLogLoss: was.LogLoss, NewLogLoss: now.LogLoss}
	if len(was.Tasks)+len(now.Tasks) == 0 {
		c.metrics(was, now, split)
		return
	}
	compared := 0
	for _, t := range now.Tasks {
		for _, old := range was.Tasks {
			// The loss of a constant is equal only for the same labels in the same unit.
			if a, b := old.Result, t.Result; a.Task == b.Task && a.Type == b.Type && a.Samples == b.Samples && a.BaseLoss == b.BaseLoss {
				c.task, compared = b.Task, compared+1
				c.metrics(old, t, split)
			}
		}
	}
	if compared < max(1, len(now.Tasks)) {
		c.note("tasks that are new or changed are not compared with the current model")
	}
}

func (c checks) metrics(was, now *probe.Score, split string) {
	// With too few records of a label the standard error is NaN, and the comparison false.
	chance := sigmas * was.AUCError(now)
	if was.AUC-now.AUC > max(c.ModelAUCDrop, chance) {
		c.fail(report.GateFailure{Check: job.CheckModelAUC}, "the new model has an AUC of %.4f on the %s split, and the current one %.4f", now.AUC, split, was.AUC)
	}
	chance = sigmas * was.LogLossError(now)
	if now.LogLoss-was.LogLoss > max(c.ModelLogLossRise*was.LogLoss, chance) {
		c.fail(report.GateFailure{Check: job.CheckModelLogLoss}, "the new model has a log loss of %.4f on the %s split, and the current one %.4f", now.LogLoss, split, was.LogLoss)
	}
}
