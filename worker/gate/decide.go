package gate

import (
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	models "github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/internal/change"
	"github.com/fathom-train/fathom/worker/report"
)

// Evidence is all that a verdict depends on. Measuring fills it in, and Decide reads nothing else.
type Evidence struct {
	// Gate has the thresholds, with their defaults.
	Gate job.Gate
	// Baselines are the failures of the model against a constant and against a linear model.
	Baselines []report.GateFailure

	// data has what the checks of the days, of the side tables and of a recommender's lists have found.
	data report.Verdict
	// live is as in checks.
	live bool
	// own is what the new model's job has reported.
	own reported
	// rivals are the models that the new one would replace: the one that it continues, and the current one of its store.
	rivals []rival
}

// reported is what a model's own job says about it. Any member may be unknown, and is then zero.
type reported struct {
	// heldOut has the scores on records that the model had not learned.
	heldOut report.Quality
	// records counts the training records of a job from scratch.
	records uint64
	recall  *recall
}

// rival is a model that the new one would replace, with the scores of both on the same records.
type rival struct {
	reported
	// continued says that the new model was trained from this one. Any other rival may have learned the new held-out records.
	continued bool
	// staleTables is as in examination.
	staleTables bool
	// incomparable says why the two models do not predict the same thing, or is empty.
	incomparable string
	// heldOut is on records that the new model has not learned. learned is on records that it has, where only a failure
	// means something. Either may be nil.
	heldOut, learned *pair
	// counted says that the new model is an update whose statistics have counted the labels of the learned records.
	counted bool
	// recent has the rival's last days.
	recent history
}

// pair has the scores of a rival and of the new model on the same records.
type pair struct {
	split    string
	was, now *scored
	// budget is what the new model loses by its serving budget, by task, if now is of the full model.
	budget map[string]report.BudgetCost
}

// Decide is the gate's rule. A model passes if its data are sound, if it is not clearly worse than a baseline, and if it is not
// clearly worse than any model that it would replace.
func Decide(e Evidence) *report.Verdict {
	v := e.data
	v.Failures, v.Notes = slices.Clone(v.Failures), slices.Clone(v.Notes)
	c := checks{Gate: e.Gate, verdict: &v, live: e.live}
	for _, r := range e.rivals {
		c.against(r, e.own)
	}
	for _, f := range e.Baselines {
		if !c.Skips(f.Check) {
			v.Failures = append(v.Failures, f)
		}
	}
	v.Passed = len(v.Failures) == 0
	return &v
}

// against checks the new model against one rival.
func (c checks) against(r rival, own reported) {
	// The fewer records survive an export, the fewer are held out, and the more chance would excuse.
	fewer := own.records > 0 && float64(own.records) < leastRecordsShare*float64(r.records)
	if fewer && float64(own.records)*c.RecordsRatio < float64(r.records) {
		c.fail(report.GateFailure{Check: job.CheckRecords}, "the new model has trained on %s records, and the current one on %s: check that the export is complete",
			show.Grouped(own.records), show.Grouped(r.records))
	}
	switch {
	case r.incomparable != "":
		c.failIncomparable(r.incomparable)
	case !r.continued && r.recall != nil:
		c.recalls(*r.recall, *own.recall)
	case r.heldOut != nil || r.learned != nil:
		c.pairs(r, fewer)
	case r.continued:
		c.note(unfit)
	default:
		c.reports(r.auc(), own.auc())
	}
}

func (c checks) failIncomparable(why string) {
	c.fail(report.GateFailure{Check: Unreadable}, "the new model cannot be compared with the current one of its store, because %s: give unrelated jobs a store each", why)
}

// auc is the held-out AUC, or 0.
func (r reported) auc() float64 {
	if !r.heldOut.AUC.Defined() {
		return 0
	}
	return float64(r.heldOut.AUC)
}

// pairs compares the models on the held-out records, and then on the learned ones. With strict, chance excuses nothing.
func (c checks) pairs(r rival, strict bool) {
	failures := len(c.verdict.Failures)
	if p := r.heldOut; p != nil {
		c.verdict.Models = c.models(p, r, strict)
		// The new labels are the fault if the rival cannot predict them either.
		if !r.continued && !r.staleTables && c.collapsed(r.auc(), p.was.AUC, sigmas*p.was.AUCError(p.now.Score)) {
			c.fail(report.GateFailure{Check: job.CheckFileAUC}, "the current model's AUC on the new %s split is %.4f, and was %.4f on its own data", p.split, p.was.AUC, r.auc())
		}
	}
	if r.learned == nil || len(c.verdict.Failures) > failures {
		return
	}
	if r.counted { // its own labels distort the ranking either way, so only a loss above a constant's means something
		r.continued, r.reported = false, reported{}
	}
	if found := c.models(r.learned, r, strict); len(c.verdict.Failures) > failures {
		c.verdict.Models = found
	} else if r.heldOut == nil {
		c.note("the job holds out too few records that both models can read, so the new model is checked only for divergence, and not for overfitting")
	}
}

// collapsed reports whether an AUC has lost most of its lead over guessing, beyond an allowance for chance.
func (c checks) collapsed(was, now, chance float64) bool {
	return was-now > max(leastAUCDrop, chance, c.FileAUCDrop*(was-0.5))
}

// reports is for a current model that cannot read the new records, as after a column was renamed. Only the held-out AUCs of
// the two jobs remain, which are of different records, so the threshold is that of file_auc.
func (c checks) reports(was, now float64) {
	switch {
	case was == 0 || now == 0:
		c.failIncomparable("that cannot read the new records, and they do not both have a held-out AUC")
	case c.collapsed(was, now, 0):
		c.fail(report.GateFailure{Check: job.CheckModelAUC}, "the new model has a held-out AUC of %.4f, and the current one had %.4f on its own data", now, was)
	default:
		c.note("the current model cannot read the new records, so only the held-out AUCs of the two jobs are compared")
	}
}

// leastLossShare is the share of a constant's log loss below which a classifier counts as perfect. A loss near zero can double
// although no prediction has changed noticeably, so its rise is measured against this share.
const leastLossShare = 0.1

// models checks the new model's metrics against a rival's, task by task, and returns both. A rival that may have learned the records
// is credited with no better a ranking than its own job has reported, and with no lower a loss than a constant has.
func (c checks) models(p *pair, r rival, strict bool) *report.ModelComparison {
	was, now := p.was, p.now
	found := &report.ModelComparison{Split: p.split, Records: int64(len(now.Losses)), CurrentAUC: report.Measure(was.AUC), CurrentLogLoss: was.LogLoss,
		NewAUC: report.Measure(now.AUC - p.budget[""].AUC), NewLogLoss: now.LogLoss + p.budget[""].LogLoss}
	allowed := func(threshold, standardError float64) float64 {
		if strict {
			return threshold
		}
		return max(threshold, sigmas*standardError) // with too few records of a label, this is NaN and allows everything
	}
	for k, t := range now.head.Tasks() {
		a, b, loss, rise := was.Score, now.Score, "log loss", c.ModelLogLossRise
		if !now.head.Plain {
			c.task, a, b = t.Name, was.Tasks[k], now.Tasks[k]
		}
		if b.Result.Samples == 0 {
			continue
		}
		cost, own := p.budget[c.task], r.reported.heldOut.Of(c.task)
		ranking := func(metric string, was, reported, now, standardError float64) {
			credited := was
			if !r.continued {
				credited = min(was, reported)
			}
			if credited-now > allowed(c.ModelAUCDrop, standardError) {
				c.fail(report.GateFailure{Check: job.CheckModelAUC}, "the new model has %s of %.4f on the %s split, and the current one %.4f", metric, now, p.split, was)
			}
		}
		main := report.TaskComparison{Task: t.Name, Metric: metricAUC, Current: report.Measured(a.Result).AUC, New: report.Measured(b.Result).AUC}
		byRecord := func(metric, ranked string, reported float64, x, y perRecord) {
			main.Metric, main.Current, main.New = metric, report.Measure(a.Result.Values[metric]), report.Measure(b.Result.Values[metric])
			ranking(ranked, x.mean(), reported, y.mean(), x.pairedError(y))
		}
		creditedLoss, newLoss := a.LogLoss, b.LogLoss+cost.LogLoss
		if !r.continued {
			creditedLoss = max(a.LogLoss, b.Result.BaseLoss)
		}
		scale := max(creditedLoss, leastLossShare*b.Result.BaseLoss)
		switch t.Type {
		case models.Regression:
			x, _ := was.concordance(k, 0)
			y, _ := now.concordance(k, 0)
			byRecord(eval.RMSE, "a concordance", 0, x, y) // no job reports one
			loss, scale, rise = "loss", creditedLoss, rise*now.missingTail(k, r.recent.numbers(t.Name))
		case models.Multiclass:
			byRecord(eval.Accuracy, "an accuracy", own.Values[eval.Accuracy], was.accuracy(k), now.accuracy(k))
			fallthrough // a dominant class blinds the accuracy
		default:
			ranking("an AUC", a.AUC, float64(own.AUC), b.AUC-cost.AUC, a.AUCError(b))
		}
		if newLoss-creditedLoss > allowed(rise*scale, a.LogLossError(b)) {
			c.fail(report.GateFailure{Check: job.CheckModelLogLoss}, "the new model has a %s of %.4f on the %s split, and the current one %.4f", loss, newLoss, p.split, a.LogLoss)
		}
		if !now.head.Plain {
			found.Tasks = append(found.Tasks, main)
		}
	}
	return found
}

// recalls fails a recommender that has lost most of the current one's recall, or most of its lead over the popular items. Each recall
// is that of the model's own held-out events: on the new events, a sound current model may fail too, because it lacks the newest items.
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
