package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// measureUpdate checks the days of an update with the model that it continues, which lies at a location, and scores both models.
func (e *examination) measureUpdate(ctx context.Context, location string) error {
	if e.log.job != nil {
		if err := e.checkTimes(ctx); err != nil || e.log.few() && len(e.log.job.Spec.Data.Catalog) == 0 {
			return err
		}
	}
	return e.withModel(ctx, location, func(current *probe.Model) error {
		e.setCurrent(current)
		if from := e.Job.Spec.From.Published(); from.StateHash != "" && current.Artifact.Manifest.StateHash != from.StateHash {
			return fault.Input(fmt.Errorf("%s no longer has the model that the job continued from", from.Model))
		}
		test, _ := current.Artifact.Manifest.Score("test")
		valid, _ := current.Artifact.Manifest.Score("valid")
		e.history.modelAUC = cmp.Or(test.AUC, valid.AUC, e.history.modelAUC)
		if err := e.checkTables(ctx); err != nil || e.log.few() {
			return err
		}
		if err := e.checkFiles(ctx, false); err != nil {
			return err
		}
		if e.trained == nil {
			e.note("the new model is not compared with the current one, because the run kept neither an artifact nor a checkpoint")
			return nil
		}
		if len(e.shared) < len(e.Job.Spec.Data.LabelTasks()) {
			e.note("tasks that are new or changed are not compared with the current model")
		}
		if len(e.shared) == 0 {
			return nil
		}
		return e.scoreRival(ctx, rival{continued: true, counted: e.Job.Spec.Data.HasStatistics(), recent: e.history}, location)
	})
}

// measureReplacement scores the current model of the store, from which the new one was not trained, and checks the days that it lacks.
func (e *examination) measureReplacement(ctx context.Context) error {
	before, err := load(ctx, e.Replaces)
	if err != nil {
		return err
	}
	before = cmp.Or(before, &record{})
	result, err := ResultOf(ctx, e.Replaces)
	if err != nil {
		return err
	}
	r := rival{reported: reportedBy(result), recent: history{files: before.Files}}
	return e.withModel(ctx, e.Replaces, func(current *probe.Model) error {
		e.setCurrent(current)
		if err := e.checkTables(ctx); err != nil {
			return err
		}
		r.recall, r.staleTables = cmp.Or(before.Recall, r.recall), e.staleTables
		recommender := e.log.job != nil || r.recall != nil
		if recommender && (r.recall == nil || recallOf(e.Result.Recommender) == nil) {
			r = rival{incomparable: "they are not both recommenders with a recall on held-out events"}
		} else if !recommender && len(e.shared) == 0 {
			r = rival{incomparable: "it predicts other labels"}
		}
		if recommender || r.incomparable != "" {
			e.rivals = append(e.rivals, r)
			return nil
		}
		if current.Job.Spec.Data.NegativeRate != e.Job.Spec.Data.NegativeRate { // the counts are of the sampled records
			r.records = 0
		}
		if err := e.scoreRival(ctx, r, e.Replaces); err != nil {
			return err
		}
		return e.checkNewPeriods(ctx, before, e.rivals[len(e.rivals)-1])
	})
}

// checkNewPeriods checks only the labels, the missing values and the leaks of a replacement's new periods, because its job may have any number
// of the earlier files again.
func (e *examination) checkNewPeriods(ctx context.Context, before *record, r rival) error {
	d := e.Job.Spec.Data
	periods, err := e.periodsIn(ctx, d)
	if err != nil {
		return err
	}
	// The held-out AUC shows scrambled labels, unless it is the mean of several tasks or there is none.
	scores := (r.heldOut == nil || r.auc() == 0 || len(d.Tasks) > 0) && !d.LabelDelay.Waits()
	reached := history{modelAUC: cmp.Or(r.auc(), before.AUC), heldOut: before.HeldOut}
	if len(reached.heldOut) == 0 {
		reached.heldOut = before.Fit
	}
	for _, day := range e.days {
		file := day.FileStats
		if file.Records == 0 || slices.ContainsFunc(before.Files, func(f report.FileStats) bool { return sameRecords(f, file) }) {
			continue
		}
		found := e.failures(day, r.recent, named(job.CheckLabelRate, job.CheckMissing, job.CheckLeak))
		if at := slices.IndexFunc(periods, func(p period) bool { return p.name == file.Name }); scores && at >= 0 {
			m, err := e.measure(ctx, d, periods[at], true)
			if err != nil {
				return err
			}
			found = append(found, e.failures(m, reached, named(job.CheckFileAUC))...)
		}
		e.verdict.Failures = append(e.verdict.Failures, found...)
	}
	return nil
}

// named selects checks by their names.
func named(names ...string) selection {
	return func(k periodCheck) bool { return slices.Contains(names, k.name) }
}

// scoreRival adds a rival to the evidence, with its scores and the new model's. Both are scored as they are served. The rival
// is e.current, and lies at a location.
func (e *examination) scoreRival(ctx context.Context, r rival, location string) error {
	d, split := e.Job.Spec.Data, heldOutSplit(e.Job.Spec.Data)
	err := e.withServed(ctx, e.current, location, func(current *probe.Model) error {
		return e.withServed(ctx, e.trained, e.Checkpoint, func(exported *probe.Model) (err error) {
			if split != "" {
				err = e.withUnseeing(ctx, split, exported, func(unseeing *probe.Model) (err error) {
					r.heldOut, err = e.scoreBoth(ctx, current, unseeing, d, split)
					return err
				})
			}
			if err != nil {
				return err
			}
			if !e.suffices(r.heldOut) {
				r.heldOut = nil
			} else if e.hasSeen(split) {
				e.note("the models are compared before the final stage, in which the new one has trained on the %s split", split)
				r.heldOut.budget = e.Result.BudgetCosts(split)
			}
			// The training records show a final stage that has diverged, and a poor replacement where the held-out records blind both
			// models. An update that has counted their labels is scored on them only for lack of others.
			if r.heldOut == nil || !r.continued || e.hasSeen(split) && !r.counted {
				r.learned, err = e.scoreBoth(ctx, current, exported, d, "train")
			}
			return err
		})
	})
	if err == nil {
		e.rivals = append(e.rivals, r)
	}
	return err
}

// suffices reports whether the scores on held-out records, which may be nil, can decide. A follower's few may mostly be copies of one
// record, such as the bookings of a group, and chance would then hold a sound day back.
func (c checks) suffices(heldOut *pair) bool {
	return heldOut != nil && (!c.Accepts() || len(heldOut.now.Losses) >= leastRecords)
}

// scoreBoth scores the same records with two models, and returns nil if one cannot read them.
func (e *examination) scoreBoth(ctx context.Context, current, trained *probe.Model, d job.Data, split string) (*pair, error) {
	sample, err := e.readSample(ctx, d, split)
	if err != nil {
		return nil, err
	}
	var both [2]*scored
	for i, m := range []*probe.Model{current, trained} {
		own, err := e.readFor(ctx, m, d, split, sample)
		if own == nil {
			return nil, err
		}
		if both[i], err = e.score(ctx, m, own); err != nil {
			return nil, err
		}
	}
	return &pair{split: split, was: both[0], now: both[1]}, nil
}

// reportedBy returns what a result says about its model.
func reportedBy(r *report.Result) reported {
	found := reported{records: r.Splits["train"], recall: recallOf(r.Recommender)}
	if r.Recommender == nil {
		found.heldOut = r.HeldOut()
	}
	return found
}

// ResultOf returns the result of a published model, which is empty if the model has none.
func ResultOf(ctx context.Context, model string) (*report.Result, error) {
	r, err := report.Read(ctx, checkpoint.Join(model, report.ResultFile))
	if errors.Is(err, fs.ErrNotExist) {
		return new(report.Result), nil
	}
	return r, err
}

// recall is the share of held-out events that a recommender's lists have found, and that the most popular items have.
type recall struct {
	Events     int     `json:"events"`
	Model      float64 `json:"model"`
	Popularity float64 `json:"popularity"`
}

// recallOf returns nil if the report, which may be nil, has measured no events.
func recallOf(r *report.Recommender) *recall {
	if r == nil || r.Events == 0 || len(r.Methods) == 0 {
		return nil
	}
	found := &recall{Events: r.Events, Model: r.Methods[0].Recall}
	for _, m := range r.Methods {
		if m.Method == report.RecentPopularity {
			found.Popularity = m.Recall
		}
	}
	return found
}

// referenceRecall returns what a later recommender is compared with. An update with few events passes on the earlier model's.
func referenceRecall(own, earlier *recall) *recall {
	if own == nil || own.Events < leastRecords {
		return cmp.Or(earlier, own)
	}
	return own
}
