package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/cmd/internal/analysis/probe"
	"github.com/fathom-train/fathom/cmd/internal/inference/artifact"
	"github.com/fathom-train/fathom/cmd/internal/platform/fault"
	"github.com/fathom-train/fathom/cmd/internal/reporting/report"
	"github.com/fathom-train/fathom/cmd/internal/training/checkpoints"
	"github.com/fathom-train/fathom/compute/kernel"
	networks "github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trainer"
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

// scored has a model's metrics on a sample, and each record's contribution to them.
type scored struct {
	auc, logLoss float64
	losses       []float64
	// placements has, by label and for each record, the share of the records with the other label that the model
	// ranks correctly against it. The mean of either list is the AUC.
	placements [2][]float64
}

func (m *model) score(ctx context.Context, sample *probe.Records) (*scored, error) {
	scorer, err := trainer.NewScorer(m.Job, probe.NewRows(m.Artifact, len(m.Artifact.Manifest.Tables)), m.Dense, networks.Weights{})
	if err != nil {
		return nil, err
	}
	var scores, labels []float32
	for _, b := range sample.Pieces {
		some, err := scorer.Score(ctx, &dataset.Records{Batch: *b})
		if err != nil {
			return nil, cmp.Or(ctx.Err(), fault.Input(err)) // a score is not a number
		}
		scores, labels = append(scores, some...), append(labels, b.Labels...)
	}
	return metricsOf(scores, labels), nil
}

func metricsOf(scores, labels []float32) *scored {
	s := &scored{}
	var byLabel [2][]float32
	for i, p := range scores {
		right := float64(p)
		if labels[i] == 0 {
			right = 1 - right
		}
		s.losses = append(s.losses, -kernel.Ln(max(right, 1e-7)))
		byLabel[int(labels[i])] = append(byLabel[int(labels[i])], p)
	}
	for label, own := range byLabel {
		others := slices.Sorted(slices.Values(byLabel[1-label]))
		for _, p := range own {
			below, _ := slices.BinarySearch(others, p)
			upTo, _ := slices.BinarySearch(others, math.Nextafter32(p, 2))
			share := float64(below+upTo) / float64(2*len(others))
			if label == 0 {
				share = 1 - share
			}
			s.placements[label] = append(s.placements[label], share)
		}
	}
	s.auc, s.logLoss = mean(s.placements[1]), mean(s.losses)
	return s
}

func mean(values []float64) float64 {
	var sum float64
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// pairedVariance is the variance of the difference between the means of two measurements of the same records.
func pairedVariance(a, b []float64) float64 {
	middle, n := mean(a)-mean(b), float64(len(a))
	var squares float64
	for i := range a {
		d := a[i] - b[i] - middle
		squares += float64(d * d)
	}
	return squares / (n * (n - 1))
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
func (c checks) models(was, now *scored, split string) {
	c.verdict.Models = &report.ModelComparison{Split: split, Records: int64(len(now.losses)),
		CurrentAUC: report.Measure(was.auc), NewAUC: report.Measure(now.auc), CurrentLogLoss: was.logLoss, NewLogLoss: now.logLoss}
	// The standard error of DeLong et al. With too few records of a label it is NaN, and the comparison false.
	chance := sigmas * math.Sqrt(pairedVariance(was.placements[0], now.placements[0])+pairedVariance(was.placements[1], now.placements[1]))
	if was.auc-now.auc > max(c.ModelAUCDrop, chance) {
		c.fail(report.GateFailure{Check: job.CheckModelAUC}, "the new model has an AUC of %.4f on the %s split, and the current one %.4f", now.auc, split, was.auc)
	}
	chance = sigmas * math.Sqrt(pairedVariance(was.losses, now.losses))
	if now.logLoss-was.logLoss > max(c.ModelLogLossRise*was.logLoss, chance) {
		c.fail(report.GateFailure{Check: job.CheckModelLogLoss}, "the new model has a log loss of %.4f on the %s split, and the current one %.4f", now.logLoss, split, was.logLoss)
	}
}
