package gate

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/internal/change"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// retrains reports whether a model from scratch is compared with the one that it replaces.
func (c Candidate) retrains() bool {
	return c.Replaces != "" && c.Job.Spec.From == nil
}

// compareRetrained checks a model from scratch against the one that it replaces.
func (e *examination) compareRetrained(ctx context.Context) error {
	before, err := load(ctx, e.Replaces)
	if err != nil {
		return err
	}
	before = cmp.Or(before, &record{})
	result, err := ResultOf(ctx, e.Replaces)
	if err != nil {
		return err
	}
	reported := result.HeldOutAUC() // before it trained on those records; 0: unknown
	return e.withModel(ctx, e.Replaces, func(current *probe.Model) error {
		e.setCurrent(current)
		if err := e.checkTables(ctx); err != nil {
			return err
		}
		if e.log.job != nil {
			return e.compareRecommenders(ctx, before)
		}
		if len(e.shared) == 0 {
			e.failIncomparable("it predicts other labels")
			return nil
		}
		e.compareFiles(history{files: before.Files})
		if split := heldOutSplit(e.Job.Spec.Data); split != "" && reported > 0 {
			err := e.withUnseeing(ctx, split, func(trained *probe.Model) error { return e.compareWithReported(ctx, trained, split, reported) })
			// The mean AUC of several tasks hides a broken one, and a regression has none.
			if err != nil || e.verdict.Models != nil && len(e.Job.Spec.Data.Tasks) == 0 {
				return err
			}
		}
		return e.compareOnTraining(ctx, before, reported)
	})
}

func (e *examination) failIncomparable(why string) {
	e.fail(report.GateFailure{Check: Unreadable}, "the new model cannot be compared with the current one of its store, because %s: give unrelated jobs a store each", why)
}

// compareOnTraining needs no held-out records. The current model judges the new periods, as it does for an update. The new model has
// trained on them, so it must not be far behind the current one there.
func (e *examination) compareOnTraining(ctx context.Context, before *record, reported float64) error {
	d := e.Job.Spec.Data
	was, now, err := e.scoreBoth(ctx, e.trained, asTest(d, d.Train...), "test")
	if err != nil {
		return err
	}
	if was == nil {
		e.compareReports(reported)
		return nil
	}
	if e.verdict.Models == nil {
		e.verdict.Models = comparison(was, now, "train")
		e.note("the models are compared on training records, which cannot reveal overfitting")
	}
	// The current model may have trained on these records for longer, so a higher loss counts only if a constant is better too.
	least := max(was.LogLoss, now.Result.BaseLoss)
	if now.LogLoss-least > max(e.ModelLogLossRise*least, sigmas*was.LogLossError(now.Score)) {
		e.fail(report.GateFailure{Check: job.CheckModelLogLoss}, "the new model has a loss of %.4f on its own training records, and the current one %.4f", now.LogLoss, was.LogLoss)
	}
	reference := history{modelAUC: cmp.Or(reported, before.AUC), heldOut: before.HeldOut}
	if len(reference.heldOut) == 0 {
		reference.heldOut = before.Fit
	}
	periods, err := e.periodsIn(ctx, d)
	if err != nil {
		return err
	}
	for _, p := range periods {
		if !slices.ContainsFunc(e.verdict.Files, func(f report.FileStats) bool { return f.Name == p.name && isNew(f, before.Files) }) {
			continue
		}
		m, err := e.measure(ctx, d, p, true)
		if err != nil {
			return err
		}
		scoring := func(k periodCheck) bool { return k.name == job.CheckFileAUC && !d.LabelDelay.Waits() }
		e.verdict.Failures = append(e.verdict.Failures, e.failures(m, reference, scoring)...)
	}
	return nil
}

// compareReports is for a current model that cannot read the new records, as after a column was renamed. Only the held-out AUCs of
// the two jobs remain, which are of different records, so the threshold is that of file_auc.
func (e *examination) compareReports(reported float64) {
	switch {
	case reported == 0 || e.HeldOutAUC == 0:
		e.failIncomparable("that cannot read the new records, and they do not both have a held-out AUC")
	case reported-e.HeldOutAUC > max(leastAUCDrop, e.FileAUCDrop*(reported-0.5)):
		e.fail(report.GateFailure{Check: job.CheckModelAUC}, "the new model has a held-out AUC of %.4f, and the current one had %.4f on its own data", e.HeldOutAUC, reported)
	default:
		e.note("the current model cannot read the new records, so only the held-out AUCs of the two jobs are compared")
	}
}

// isNew reports whether a period has records, and other ones than the earlier periods.
func isNew(period report.FileStats, earlier []report.FileStats) bool {
	return period.Records > 0 && !slices.ContainsFunc(earlier, func(f report.FileStats) bool { return sameRecords(f, period) })
}

// compareFiles compares only labels and missing values, because the job may have any number of the earlier files again.
func (e *examination) compareFiles(reference history) {
	for _, file := range e.verdict.Files {
		if !isNew(file, reference.files) {
			continue
		}
		found := e.failures(&measured{FileStats: file}, reference, func(k periodCheck) bool { return k.name == job.CheckLabelRate || k.name == job.CheckMissing })
		e.verdict.Failures = append(e.verdict.Failures, found...)
	}
}

// compareWithReported compares the AUCs of the two models. The current one may have trained on the held-out records, and its
// own job may have had easier ones. So the new model fails only if it is worse than both figures.
func (e *examination) compareWithReported(ctx context.Context, trained *probe.Model, split string, reported float64) error {
	was, now, err := e.scoreBoth(ctx, trained, e.Job.Spec.Data, split)
	if was == nil || err != nil {
		return err
	}
	e.verdict.Models = comparison(was, now, split)
	// With too few records of a label the standard error is NaN, and the comparisons are false.
	chance := float64(sigmas * was.AUCError(now.Score))
	if min(was.AUC, reported)-now.AUC > max(e.ModelAUCDrop, chance) {
		e.fail(report.GateFailure{Check: job.CheckModelAUC}, "the new model has an AUC of %.4f on the %s split, and the current one %.4f", now.AUC, split, was.AUC)
	}
	if !e.staleTables && reported-was.AUC > max(leastAUCDrop, chance, e.FileAUCDrop*(reported-0.5)) {
		e.fail(report.GateFailure{Check: job.CheckFileAUC}, "the current model's AUC on the new %s split is %.4f, and was %.4f on its own data", split, was.AUC, reported)
	}
	return nil
}

// ResultOf returns the result of a published model, which is empty if the model has none.
func ResultOf(ctx context.Context, model string) (*report.Result, error) {
	r, err := report.Read(ctx, checkpoint.Join(model, report.ResultFile))
	if errors.Is(err, fs.ErrNotExist) {
		return new(report.Result), nil
	}
	return r, err
}

// A recommender from scratch is compared with the current one by the recall that each had on its own held-out events. On the
// new events, a sound current model may fail too, because it lacks the newest items.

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
func (c Candidate) referenceRecall(earlier *recall) *recall {
	own := recallOf(c.Recommender)
	if own == nil || own.Events < leastRecords {
		return cmp.Or(earlier, own)
	}
	return own
}

// compareRecommenders checks a recommender from scratch against the model that it replaces, whose record is before.
func (e *examination) compareRecommenders(ctx context.Context, before *record) error {
	was := before.Recall
	if was == nil { // the records of release 0.9 have none
		result, err := ResultOf(ctx, e.Replaces)
		if err != nil {
			return err
		}
		was = recallOf(result.Recommender)
	}
	now := recallOf(e.Recommender)
	if was == nil || now == nil {
		e.failIncomparable("they are not both recommenders with a recall on held-out events")
		return nil
	}
	e.recalls(*was, *now)
	return nil
}

// recalls fails a recommender that has lost most of the current one's recall, or most of its lead over the popular items.
func (c checks) recalls(was, now recall) {
	if now.Model >= was.Model || !change.Differ(now.Model, float64(now.Events), was.Model, float64(was.Events)) {
		return
	}
	kept, lead := 1-c.FileAUCDrop, was.Model-was.Popularity
	failure := report.GateFailure{Check: job.CheckLists}
	switch {
	case now.Model < kept*was.Model:
		c.fail(failure, "the new model's lists find %s of its held-out events, and those of the current model found %s", show.Percent(now.Model), show.Percent(was.Model))
	case lead > 0 && now.Model-now.Popularity < kept*lead:
		c.fail(failure, "the new model's lists find %s of its held-out events and the popular items %s, while the current model had %s against %s: check that the events have the right users",
			show.Percent(now.Model), show.Percent(now.Popularity), show.Percent(was.Model), show.Percent(was.Popularity))
	}
}
