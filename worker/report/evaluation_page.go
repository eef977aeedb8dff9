package report

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
)

//go:embed evaluation.html.tmpl
var evaluationText string

// evaluationTemplate shares the style, the tables and the diagrams of the page of a run.
var evaluationTemplate = template.Must(template.Must(template.New("shared").Parse(pageText)).New("evaluation").Parse(evaluationText))

type evaluatedTask struct {
	Task     string
	Overall  [][]string
	Plots    []*plot
	Segments []segmentChart
}

// segmentChart is a table with a drawing of each row's interval. Mark is where the value of all records is, or no difference.
type segmentChart struct {
	Head []string
	Rows []segmentBar
	Mark float64
}

type segmentBar struct {
	Cells           []string
	Low, At, High   float64
	Drawn, Interval bool
}

// WritePage writes a page with the tables and with charts, which needs no other file.
func (e *Evaluation) WritePage(w io.Writer) error {
	page := struct {
		Title, Legend string
		Warnings      []string
		Tasks         []evaluatedTask
	}{Title: e.title(), Legend: e.legend(), Warnings: e.Warnings}
	for _, t := range e.tables() {
		task := evaluatedTask{Task: t.Task, Overall: t.Overall, Plots: e.plots(t.Task)}
		for _, s := range t.Segments {
			task.Segments = append(task.Segments, e.chart(s))
		}
		page.Tasks = append(page.Tasks, task)
	}
	return evaluationTemplate.Execute(w, page)
}

func (e *Evaluation) chart(s segmentTable) segmentChart {
	c, first := segmentChart{Head: s.Rows[0]}, s.shown[0]
	if first.Paired == nil {
		c.Mark = float64(e.Rows[slices.IndexFunc(e.Rows, func(r Evaluated) bool { return r.Task == first.Task && r.Metric == first.Metric })].Value)
	}
	if math.IsNaN(c.Mark) {
		c.Mark = 0
	}
	lo, hi := c.Mark, c.Mark
	for i, r := range s.shown {
		low, at, high := r.Low, r.Value, r.High
		if r.Paired != nil {
			low, at, high = r.DifferenceLow, r.Difference, r.DifferenceHigh
		}
		bar := segmentBar{s.Rows[1+i], float64(low), float64(at), float64(high), at.Defined(), low.Defined()}
		if !bar.Interval {
			bar.Low, bar.High = bar.At, bar.At
		}
		if bar.Drawn {
			lo, hi = min(lo, bar.Low), max(hi, bar.High)
		}
		c.Rows = append(c.Rows, bar)
	}
	const margin, width = 6, 228
	place := func(v float64) float64 { return math.Round(margin + width*(v-lo)/max(hi-lo, 1e-12)) }
	c.Mark = place(c.Mark)
	for i, bar := range c.Rows {
		c.Rows[i].Low, c.Rows[i].At, c.Rows[i].High = place(bar.Low), place(bar.At), place(bar.High)
	}
	return c
}

// plots has the ROC curve, the precision-recall curve and the reliability diagram of a binary task.
func (e *Evaluation) plots(task string) (all []*plot) {
	var roc, precision, reliability []series
	top := 0.0
	for _, c := range e.Curves {
		if c.Task != task || len(c.Thresholds) == 0 {
			continue
		}
		line := series{Name: c.Model, Class: lineClass(len(roc)), Line: true}
		roc = append(roc, c.along(line, func(t eval.Threshold) (x, y float64) { return t.FalsePositiveRate, t.Recall }))
		roc[len(roc)-1].Points = append(roc[len(roc)-1].Points, point{Bare: true})
		precision = append(precision, c.along(line, func(t eval.Threshold) (x, y float64) { return t.Recall, t.Precision }))
		for _, g := range c.Reliability {
			line.Points = append(line.Points, point{X: g.MeanPrediction, Y: g.MeanLabel, Title: fmt.Sprintf("mean prediction %.4f, mean label %.4f", g.MeanPrediction, g.MeanLabel)})
			top = max(top, g.MeanPrediction)
		}
		reliability = append(reliability, line)
	}
	if len(roc) == 0 {
		return nil
	}
	reliability = append(reliability, series{Name: "perfect calibration", Class: lineClass(2) + " dash", Line: true, Points: []point{{Bare: true}, {X: top, Y: top, Bare: true}}})
	add := func(id, xLabel, title string, lines []series) {
		p := newPlot(xAxis{label: xLabel, unit: 1, text: func(v float64) string { return fmt.Sprintf("%.3g", v) }}, plotHeight, title, lines...)
		p.ID = task + "/" + id
		all = append(all, p)
	}
	add("roc", "false positive rate", "ROC curve: recall by false positive rate", roc)
	add("precision", "recall", "Precision by recall", precision)
	add("reliability", "mean prediction", "Reliability: mean label by predicted probability", reliability)
	return all
}

// along gives a line a point for each threshold.
func (c Curves) along(line series, place func(eval.Threshold) (x, y float64)) series {
	for _, t := range c.Thresholds {
		x, y := place(t)
		title := fmt.Sprintf("threshold %.4g: precision %.4f, recall %.4f", t.Score, t.Precision, t.Recall)
		line.Points = append(line.Points, point{X: x, Y: y, Bare: true, Title: title})
	}
	return line
}
