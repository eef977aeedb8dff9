package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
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
	// Chance has the differences between the model and the linear baseline that the choice of the records can cause.
	Chance Scores `json:"-"`
}

// LinearLead returns the figures in which the linear baseline is ahead by a gap that matters and that chance does not explain.
// It is empty if there are none.
func (c Comparison) LinearLead() string {
	switch {
	case c.Linear.AUC-c.Model.AUC > max(aucAhead, c.Chance.AUC):
		return fmt.Sprintf("auc %.4f against %.4f", c.Linear.AUC, c.Model.AUC)
	case c.Model.LogLoss-c.Linear.LogLoss > max(lossAhead*c.Model.LogLoss, c.Chance.LogLoss):
		return fmt.Sprintf("log loss %.4f against %.4f", c.Linear.LogLoss, c.Model.LogLoss)
	}
	return ""
}

// Linear says how the linear baseline was trained.
type Linear struct {
	// Samples counts its training records, which are not all if Sampled.
	Samples uint64  `json:"samples"`
	Sampled bool    `json:"sampled"`
	L2      float64 `json:"l2"`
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

// By so much the linear baseline must be ahead to be warned of: in AUC, or as a share of the log loss.
const aucAhead, lossAhead = 0.0005, 0.002

// AddLinear adds the comparisons that have the linear baseline, and a warning if it beats the model of that name.
// budgeted says that a serving budget exports a smaller model than the compared one.
func (r *Result) AddLinear(l Linear, compared map[string]Comparison, model string, budgeted bool) {
	if r.Linear = &l; r.Compared == nil {
		r.Compared = map[string]Comparison{}
	}
	maps.Copy(r.Compared, compared)
	var splits []string
	var figures string
	for _, split := range splitOrder {
		if c, ok := compared[split]; ok && c.LinearLead() != "" {
			splits, figures = append(splits, split), c.LinearLead()
		}
	}
	if len(splits) == 0 {
		return
	}
	if len(splits) > 1 {
		figures += " on " + splits[len(splits)-1]
	}
	remedy := r.remedy()
	if model != "lr" {
		remedy += ", or set spec.model.name: lr"
	}
	beaten := "the model"
	if budgeted {
		beaten = "the " + FullModel
	}
	r.warnOfScores(fmt.Sprintf("on %s the linear baseline beats %s (%s); %s", strings.Join(splits, " and "), beaten, figures, remedy))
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
	if r.Linear != nil && r.Linear.Sampled {
		notes = append(notes, fmt.Sprintf("the linear baseline was trained on a sample of %s records", show.Grouped(r.Linear.Samples)))
	}
	for _, split := range splitOrder {
		c, ok := r.Compared[split]
		if ok && c.Samples < r.Measured()[split].Samples {
			notes = append(notes, fmt.Sprintf("%s is compared on a sample of %s records", split, show.Grouped(c.Samples)))
		}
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
