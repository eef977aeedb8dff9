package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/fathom-train/fathom/compute/eval"
	models "github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// withModel opens the artifact or checkpoint at a location. do gets nil for "".
func (c Candidate) withModel(ctx context.Context, location string, do func(*probe.Model) error) error {
	if location == "" {
		return do(nil)
	}
	with := func(a *artifact.Artifact) error {
		j, err := trained.JobOf(a)
		if err != nil {
			return fault.Input(err)
		}
		m, err := probe.Open(a, j)
		if err != nil {
			return err
		}
		return do(m)
	}
	switch source, err := trained.SourceAt(ctx, location); {
	case errors.As(err, new(*bucket.Error)) || bucket.Passing(err, false) || ctx.Err() != nil:
		return cmp.Or(err, ctx.Err())
	case err != nil: // it is gone or damaged
		return fault.Input(fmt.Errorf("%s: %w", Name(location), err))
	case source.Artifact:
		return probe.With(ctx, location, do)
	}
	if c.Open != nil {
		a, err := c.Open(ctx, location)
		if err != nil {
			return err
		}
		if a != nil {
			return with(a)
		}
	}
	return trained.WithExport(ctx, location, with)
}

// heldOutAUC is the AUC that a model's own job has reported; 0: none.
func heldOutAUC(m *probe.Model) float64 {
	test, _ := m.Artifact.Manifest.Score("test")
	valid, _ := m.Artifact.Manifest.Score("valid")
	return cmp.Or(test.AUC, valid.AUC)
}

// heldOutSplit returns the split on which models are compared, or "" if the data hold out no records.
func heldOutSplit(d job.Data) string {
	switch {
	case d.Has("test"):
		return "test"
	case d.Has("valid"):
		return "valid"
	}
	return ""
}

// measureHeldOut notes what a model from scratch surely reaches for each task and class. The next file has no other reference.
func (e *examination) measureHeldOut(ctx context.Context) error {
	d := e.Job.Spec.Data
	if len(d.Tasks) == 0 || e.retrieval || heldOutSplit(d) == "" {
		return nil
	}
	sample, err := e.readSample(ctx, d, heldOutSplit(d))
	if isInput(err) {
		e.note("the held-out records are no reference for the next day: %v", err)
		return nil
	} else if err != nil {
		return err
	}
	return e.withUnseeing(ctx, heldOutSplit(d), func(m *probe.Model) error {
		s, err := e.score(ctx, m, sample)
		if err == nil {
			e.history.heldOut = s.lowerBounds()
		}
		return err
	})
}

// compareModels scores the same records with the current and the new model.
func (e *examination) compareModels(ctx context.Context) error {
	if e.trained == nil {
		e.note("the new model is not compared with the current one, because the run kept neither an artifact nor a checkpoint")
		return nil
	}
	d := e.Job.Spec.Data
	if len(e.shared) < len(d.LabelTasks()) {
		e.note("tasks that are new or changed are not compared with the current model")
	}
	if len(e.shared) == 0 {
		return nil
	}
	why := "the job holds out no records"
	if split := heldOutSplit(d); split != "" {
		if err := e.compareHeldOut(ctx, d, split); err != nil || e.verdict.Models != nil {
			return err
		}
		why = "the held-out records are too few, or the current model cannot read them"
	}
	return e.checkDivergence(ctx, why)
}

// checkDivergence fails a model that is behind the current one even on the records that it has just trained on. A lead there
// proves nothing, so it does not enter the verdict.
func (e *examination) checkDivergence(ctx context.Context, why string) error {
	d, failures := e.Job.Spec.Data, len(e.verdict.Failures)
	if err := e.compareOn(ctx, e.trained, asTest(d, d.Train...), "test", "train"); err != nil {
		return err
	}
	if e.verdict.Models == nil {
		e.note(unfit)
	} else if len(e.verdict.Failures) == failures {
		e.verdict.Models, e.converged = nil, true
		e.note("%s, so the new model is checked only for divergence, and not for overfitting", why)
	}
	return nil
}

// compareOn compares the current model with a new one on a split, if both can read it. name is what the verdict calls it.
func (e *examination) compareOn(ctx context.Context, trained *probe.Model, d job.Data, split, name string) error {
	was, now, err := e.scoreBoth(ctx, trained, d, split)
	if was != nil {
		e.models(was, now, name, e.history)
	}
	return err
}

// scoreBoth scores the same records with the current model and a new one. was is nil if the current one cannot read them.
func (e *examination) scoreBoth(ctx context.Context, trained *probe.Model, d job.Data, split string) (was, now *scored, err error) {
	sample, err := e.readSample(ctx, d, split)
	if err != nil {
		return nil, nil, err
	}
	if now, err = e.score(ctx, trained, sample); err != nil {
		return nil, nil, err
	}
	if sample, err = e.readFor(ctx, e.current, d, split, sample); sample == nil {
		return nil, nil, err
	}
	was, err = e.score(ctx, e.current, sample)
	return was, now, err
}

func comparison(was, now *scored, split string) *report.ModelComparison {
	return &report.ModelComparison{Split: split, Records: int64(len(now.Losses)),
		CurrentAUC: report.Measure(was.AUC), NewAUC: report.Measure(now.AUC), CurrentLogLoss: was.LogLoss, NewLogLoss: now.LogLoss}
}

// leastLossShare is the share of a constant's log loss below which a classifier counts as perfect. A loss near zero can double
// although no prediction has changed noticeably, so its rise is measured against this share.
const leastLossShare = 0.1

// models checks the new model's metrics against the current model's, on the same records.
func (c checks) models(was, now *scored, split string, h history) {
	// A few held-out records may mostly be copies of one, such as the bookings of a group, and chance would then hold a sound day back.
	if c.Accepts() && split != "train" && len(now.Losses) < leastRecords {
		return
	}
	c.verdict.Models = comparison(was, now, split)
	ranking := func(metric string, was, now, noise float64) {
		// With too few records of a label the standard error is NaN, and the comparison false.
		if was-now > max(c.ModelAUCDrop, sigmas*noise) {
			c.fail(report.GateFailure{Check: job.CheckModelAUC}, "the new model has %s of %.4f on the %s split, and the current one %.4f", metric, now, split, was)
		}
	}
	for k, t := range now.head.Tasks() {
		a, b, loss, rise := was.Score, now.Score, "log loss", c.ModelLogLossRise
		if !now.head.Plain {
			c.task, a, b = t.Name, was.Tasks[k], now.Tasks[k]
		}
		if b.Result.Samples == 0 {
			continue
		}
		main := report.TaskComparison{Task: t.Name, Metric: metricAUC, Current: report.Measured(a.Result).AUC, New: report.Measured(b.Result).AUC}
		own := func(metric, ranked string, x, y perRecord) {
			main.Metric, main.Current, main.New = metric, report.Measure(a.Result.Values[metric]), report.Measure(b.Result.Values[metric])
			ranking(ranked, x.mean(), y.mean(), x.pairedError(y))
		}
		reference := max(a.LogLoss, leastLossShare*b.Result.BaseLoss)
		switch t.Type {
		case models.Regression:
			x, _ := was.concordance(k, 0)
			y, _ := now.concordance(k, 0)
			own(eval.RMSE, "a concordance", x, y)
			loss, reference, rise = "loss", a.LogLoss, rise*now.missingTail(k, h.numbers(t.Name))
		case models.Multiclass:
			own(eval.Accuracy, "an accuracy", was.accuracy(k), now.accuracy(k))
			fallthrough // a dominant class blinds the accuracy
		default:
			ranking("an AUC", a.AUC, b.AUC, a.AUCError(b))
		}
		if b.LogLoss-a.LogLoss > max(rise*reference, sigmas*a.LogLossError(b)) {
			c.fail(report.GateFailure{Check: job.CheckModelLogLoss}, "the new model has a %s of %.4f on the %s split, and the current one %.4f", loss, b.LogLoss, split, a.LogLoss)
		}
		if !now.head.Plain {
			c.verdict.Models.Tasks = append(c.verdict.Models.Tasks, main)
		}
	}
}
