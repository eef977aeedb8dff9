package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/coordinator/monitor"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Scores are those of one model in a Comparison.
type Scores struct {
	AUC     float64 `json:"auc"`
	LogLoss float64 `json:"logloss"`
}

// ConstantScores are those of always predicting the records' own rate of positives.
func ConstantScores(rate float64) Scores { return Scores{0.5, eval.BaseLogLoss(rate)} }

// Comparison has the scores of the model and of the simple baselines on the same records of a split.
type Comparison struct {
	Samples  uint64  `json:"samples"`
	Model    Scores  `json:"model"`
	Linear   *Scores `json:"linear,omitempty"`
	Constant Scores  `json:"constant"`
}

// linearLead returns the figures in which the linear baseline is ahead on a split, by a gap that matters and that chance does not
// explain. It is empty if there are none.
func linearLead(model Quality, linear Scores) string {
	switch {
	case model.LogLoss-linear.LogLoss <= lossAhead*model.LogLoss || !lossIsAbove(model.LogLoss, linear.LogLoss, model.effective()):
		return ""
	case linear.AUC-float64(model.AUC) > aucAhead:
		return fmt.Sprintf("auc %.4f against %.4f", linear.AUC, model.AUC)
	}
	return fmt.Sprintf("log loss %.4f against %.4f", linear.LogLoss, model.LogLoss)
}

// Linear is the linear baseline.
type Linear struct {
	// Samples counts its training records.
	Samples uint64 `json:"samples"`
	// Scores are by split. A stored result has them in Compared.
	Scores map[string]Scores `json:"-"`
}

// addConstant compares the model with a constant, and warns of scores that are of no use.
func (r *Result) addConstant() {
	var undefined, worse []string
	for _, split := range splitOrder {
		q, ok := r.Metrics[split]
		r.warnOfScores(q.taskFaults(split)...)
		if !ok || q.MeanLabel == nil || q.Samples == 0 {
			continue
		}
		if !q.AUC.Defined() {
			undefined = append(undefined, q.Faults(split)...)
			continue
		}
		c := Comparison{Samples: q.Samples, Model: Scores{float64(q.AUC), q.LogLoss}, Constant: ConstantScores(*q.MeanLabel)}
		if r.Compared == nil {
			r.Compared = map[string]Comparison{}
		}
		if r.Compared[split] = c; lossIsAbove(c.Model.LogLoss, c.Constant.LogLoss, q.effective()) {
			worse = append(worse, split)
		}
	}
	if len(undefined) > 0 {
		r.Warnings = append(r.Warnings, strings.Join(undefined, "; ")+"; hold out more records, or check spec.data.positive_label")
	}
	if len(worse) > 0 {
		c := r.Compared[worse[len(worse)-1]]
		r.diagnose(fmt.Sprintf("on %s the model is worse than the base rate: log loss %.4f; %.4f for the constant baseline; %s, and check the fields with fathom data inspect",
			strings.Join(worse, " and "), c.Model.LogLoss, c.Constant.LogLoss, r.remedy()))
	}
}

// remedy says what to try first if the model loses to a baseline. No tuning brings evicted rows back.
func (r *Result) remedy() string {
	if r.Evicted > 0 {
		return "raise the training budget"
	}
	return "look for better settings with fathom tune"
}

// The linear baseline is warned of if it leads by lossAhead, a share of the log loss. The warning names a lead of aucAhead instead.
const aucAhead, lossAhead = 0.0005, 0.002

// AddLinear adds the linear baseline, which may be nil, and a warning if it beats the model of a job.
func (r *Result) AddLinear(l *Linear, j *job.Job) {
	if r.Linear = l; l == nil {
		return
	}
	var splits []string
	var figures string
	for _, split := range splitOrder {
		linear, scored := l.Scores[split]
		if c, ok := r.Compared[split]; ok && scored {
			c.Linear = &linear
			r.Compared[split] = c
		}
		if lead := linearLead(r.Measured()[split], linear); scored && lead != "" {
			splits, figures = append(splits, split), lead
		}
	}
	if len(splits) == 0 {
		return
	}
	if len(splits) > 1 {
		figures += " on " + splits[len(splits)-1]
	}
	beaten := "the model"
	if j.Spec.Budget.Serves() {
		beaten = "the " + FullModel
	}
	r.warnOfScores(fmt.Sprintf("on %s the linear baseline beats %s (%s); %s", strings.Join(splits, " and "), beaten, figures, r.linearRemedy(j)))
}

// linearRemedy says what to try if the model loses to the linear baseline.
func (r *Result) linearRemedy(j *job.Job) string {
	remedy := r.remedy()
	if slices.ContainsFunc(j.Spec.Data.Fields, func(f job.Field) bool { return f.Statistic == job.StatisticTarget }) {
		remedy = "remove the fields with `statistic: target`, or " + remedy
	}
	if j.Spec.Model.Name != "lr" {
		remedy += ", or set spec.model.name: lr"
	}
	return remedy
}

// aucBehind is twice what the default model lacks on additive tables, where the linear baseline is nearly the best possible model.
const aucBehind = 0.015

// judgedEpochs is how many epochs a job must allow to be failed for its linear baseline. Every job that is small enough for a baseline
// gets more by default. A shorter one is a trial run or the first link of a chain, and is only warned of.
const judgedEpochs = 5

// BehindLinear returns a failure if the model is clearly behind a linear baseline, which may be nil, on the validation records:
// in the AUC by more than aucBehind, and in the log loss by more than chance explains. Any test records must show a lead too.
func (r *Result) BehindLinear(l *Linear, j *job.Job) []GateFailure {
	if l == nil || !monitor.TrueOdds(j, nil) || j.Spec.Data.Group != "" { // with groups, only the order within each counts
		return nil
	}
	if j.Spec.Train.Epochs < judgedEpochs {
		return nil
	}
	q, linear := r.Measured()["valid"], l.Scores["valid"]
	if linearLead(q, linear) == "" || linear.AUC-float64(q.AUC) <= aucBehind {
		return nil
	}
	// The records of one day are alike, so a few validation days can favor either model by more than their records suggest.
	if later, tested := l.Scores["test"]; tested && linearLead(r.Measured()["test"], later) == "" {
		return nil
	}
	return []GateFailure{{Check: job.CheckModelLogLoss, Reason: fmt.Sprintf(
		"on the validation records the model has an AUC of %.4f and a log loss of %.4f, and a logistic regression on its fields %.4f and %.4f: %s",
		q.AUC, q.LogLoss, linear.AUC, linear.LogLoss, r.linearRemedy(j))}}
}

// comparisonRows is a table with a head; nil if nothing is compared.
func (r *Result) comparisonRows() [][]string {
	if len(r.Compared) == 0 {
		return nil
	}
	rows := [][]string{{"compared"}, {"this model"}, {"linear baseline"}, {"constant baseline"}}
	for _, split := range splitOrder {
		c, ok := r.Compared[split]
		if !ok {
			continue
		}
		rows[0] = append(rows[0], split+" auc", split+" log loss")
		for i, s := range []*Scores{&c.Model, c.Linear, &c.Constant} {
			auc, loss := "-", "-"
			if s != nil {
				auc, loss = fmt.Sprintf("%.4f", s.AUC), fmt.Sprintf("%.4f", s.LogLoss)
			}
			rows[1+i] = append(rows[1+i], auc, loss)
		}
	}
	if r.Linear == nil {
		rows = append(rows[:2], rows[3])
	}
	if r.shrunk() {
		rows = slices.Insert(rows, 2, r.fullRow())
	}
	return rows
}

// comparisonNotes say where only a sample was used.
func (r *Result) comparisonNotes() (notes []string) {
	for _, split := range splitOrder {
		_, ok := r.Compared[split]
		if own := r.Metrics[split].Samples; ok && own < r.FullMetrics[split].Samples {
			notes = append(notes, fmt.Sprintf("this model is scored on a sample of %s records of %s", show.Grouped(own), split))
		}
	}
	return notes
}

func (r *Result) comparisonLines() []string {
	rows := r.comparisonRows()
	if rows == nil {
		return nil
	}
	return append(append([]string{""}, show.Columns("lrrrrrr"[:len(rows[0])], rows)...), r.comparisonNotes()...)
}
