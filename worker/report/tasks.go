package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Of returns the quality of the named task, and q itself if it has none of that name.
func (q Quality) Of(task string) Quality {
	if i := slices.IndexFunc(q.Tasks, func(t Quality) bool { return t.Task == task }); i >= 0 {
		return q.Tasks[i]
	}
	return q
}

// Headline returns the metric that a task is usually judged by.
func (q Quality) Headline() (metric string, value Measure) {
	for _, m := range eval.Metrics() {
		if v, has := q.Values[m.Name]; has && len(q.Tasks) <= 1 && m.Name != eval.NDCG {
			return m.Name, Measure(v)
		}
	}
	return eval.AUC, q.AUC
}

// Informative reports whether the labels can tell a good model from a bad one.
func (q Quality) Informative() bool {
	_, v := q.Headline()
	return v.Defined()
}

// MetricTitle names a metric in a heading.
func MetricTitle(metric string) string {
	return cmp.Or(map[string]string{eval.AUC: "AUC", eval.RMSE: "RMSE", eval.LogLoss: "loss"}[metric], metric)
}

// Title has the headline and the loss.
func (q Quality) Title() string {
	if len(q.Tasks) > 0 {
		return q.Brief()
	}
	return fmt.Sprintf("AUC %s, log loss %.4f", q.AUC, q.LogLoss)
}

// Cell writes the headline in the column of a metric, with its name if it is another one.
func (q Quality) Cell(column string) string {
	metric, v := q.Headline()
	text := v.String()
	if metric == eval.RMSE {
		text = Figure(float64(v))
	}
	if metric != column {
		return metric + " " + text
	}
	return text
}

// Headline returns the metric of Quality.Headline.
func (r *Result) Headline() (metric string) {
	q, ok := r.Delivered()["valid"]
	if !ok {
		q = r.Delivered()["test"]
	}
	metric, _ = q.Headline()
	return metric
}

// Figure writes a number whose size depends on the unit of a label.
func Figure(v float64) string {
	switch size := math.Abs(v); {
	case v != v:
		return "-"
	case size >= 1e7 || size < 1e-3 && size > 0:
		return fmt.Sprintf("%.2e", v)
	case size >= 100:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.4f", v)
}

// Brief has the loss of a job with tasks, and the headline of each.
func (q Quality) Brief() string {
	text := fmt.Sprintf("loss %.4f", q.LogLoss)
	for _, t := range q.Tasks {
		metric, v := t.Headline()
		text += fmt.Sprintf(", %s %s %s", t.Task, metric, Figure(float64(v)))
		if popular, known := t.Values[eval.Popular+metric]; known {
			text += fmt.Sprintf(" (popularity %s)", Figure(popular))
		}
	}
	return text
}

// taskRows is a table with a head, whose first cell is the title.
func (q Quality) taskRows(title string) [][]string {
	if q.retrieves() {
		return q.Tasks[0].rankingRows(title)
	}
	rows := [][]string{{title, "records", "metric", "value", "loss", "constant", "calibration"}}
	for _, t := range q.Tasks {
		metric, v := t.Headline()
		row := []string{show.Clip(t.Task, 21), show.Grouped(t.Samples), metric, Figure(float64(v)), "-", "-", "-"}
		if t.Samples > 0 {
			row[4], row[5] = Figure(t.LogLoss), Figure(t.BaseLoss)
		}
		if ratio := t.ratio(); ratio > 0 {
			row[6] = fmt.Sprintf("%.3f", ratio)
		}
		rows = append(rows, row)
	}
	return rows
}

func (q Quality) retrieves() bool { return len(q.Tasks) == 1 && q.Tasks[0].Type == model.Retrieval }

// rankingRows is taskRows for a retrieval task.
func (q Quality) rankingRows(title string) [][]string {
	rows := [][]string{{title, "records", "metric", "value", "popularity"}}
	for _, metric := range []string{eval.Recall, eval.NDCG} {
		popular := "-"
		if v, known := q.Values[eval.Popular+metric]; known {
			popular = Figure(v)
		}
		rows = append(rows, []string{show.Clip(q.Task, 21), show.Grouped(q.Samples), fmt.Sprintf("%s@%.0f", metric, q.Values["k"]), Figure(q.Values[metric]), popular})
	}
	return rows
}

// TaskLines is the table of the tasks for a terminal.
func (q Quality) TaskLines() []string { return show.Columns("lrlrrrr", q.taskRows("task")) }

// taskTables has a table for each split of a job with tasks.
func (r *Result) taskTables() (tables [][][]string) {
	for _, split := range splitOrder {
		if q := r.Metrics[split]; len(q.Tasks) > 0 {
			tables = append(tables, q.taskRows(split))
		}
	}
	return tables
}

func (r *Result) taskLegend() string {
	if r.Metrics["valid"].retrieves() || r.Metrics["test"].retrieves() {
		return "popularity: the score of recommending the most frequent items of the training"
	}
	return "constant: the loss of predicting the mean; calibration: mean prediction / label"
}

// taskLines is a table of each task's headline over the seeds, after an empty line.
func (s *Sweep) taskLines() []string {
	rows := [][]string{{"task", "split", "metric", "mean", "deviation"}}
	for _, split := range splitOrder {
		for _, t := range s.Seeds[0].Result.Metrics[split].Tasks {
			var values []float64
			for _, one := range s.Seeds {
				_, v := one.Result.Metrics[split].Of(t.Task).Headline()
				values = append(values, float64(v))
			}
			metric, _ := t.Headline()
			mean, deviation := meanDeviation(values)
			rows = append(rows, []string{show.Clip(t.Task, 21), split, metric, Figure(mean), Figure(deviation)})
			if popular, known := t.Values[eval.Popular+metric]; known {
				rows = append(rows, []string{"  by popularity", split, metric, Figure(popular), "-"})
			}
		}
	}
	if len(rows) == 1 {
		return nil
	}
	return append([]string{""}, show.Columns("lllrr", rows)...)
}

// taskFaults says what is wrong with the scores of the tasks on a split.
func (q Quality) taskFaults(split string) (lines []string) {
	for _, t := range q.Tasks {
		switch {
		case t.Samples == 0:
			lines = append(lines, fmt.Sprintf("%s has no labels in %s", t.Task, split))
		case t.Type == model.Binary && !t.AUC.Defined():
			lines = append(lines, fmt.Sprintf("%s has no auc on %s: all its labels are %.0f", t.Task, split, *t.MeanLabel))
		case t.Type == model.Retrieval:
			if recallIsAbove(t.Values[eval.Popular+eval.Recall], t.Values[eval.Recall], t.effective()) {
				lines = append(lines, fmt.Sprintf("on %s, the model has a lower recall than the most popular items", split))
			}
		case lossIsAbove(t.LogLoss, t.BaseLoss, t.effective()):
			lines = append(lines, fmt.Sprintf("on %s, %s is predicted worse than by a constant: loss %s against %s", split, t.Task, Figure(t.LogLoss), Figure(t.BaseLoss)))
		case t.Type == model.Binary && t.group().off():
			lines = append(lines, fmt.Sprintf("on %s, the mean prediction of %s is %+.0f %% off its mean label", split, t.Task, 100*(t.ratio()-1)))
		}
	}
	return lines
}

// taskCurves has a diagram of each task's headline over the validations.
func taskCurves(scores []Score) (plots []*plot) {
	for k := 0; len(scores) > 0 && k < len(scores[0].Tasks); k++ {
		var curve lines
		task, title := scores[0].Tasks[k].Task, ""
		for _, s := range scores {
			if metric, v := s.Of(task).Headline(); s.Split == "valid" && !s.Calibrated && v.Defined() {
				title = task + ": " + metric + " on the validation split"
				curve.add(s.Stage, "validation", point{X: float64(s.Version), Y: float64(v), Mark: s.Best, Title: fmt.Sprintf("epoch %d: %s %s", s.Epoch, metric, Figure(float64(v)))})
			}
		}
		if p := curve.plot("task-"+task, title); p != nil {
			p.endEpochs(scores)
			plots = append(plots, p)
		}
	}
	return plots
}
