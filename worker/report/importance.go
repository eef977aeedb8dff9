package report

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Importance says how much the model relies on each column of the data.
type Importance struct {
	Method string `json:"method"`
	// Metric is that of Feature.Importance. Results of earlier versions lack both.
	Metric  string `json:"metric,omitempty"`
	Split   string `json:"split"`
	Samples uint64 `json:"samples"`
	// Features has the most important first.
	Features []Feature `json:"features"`
}

// Feature is a column, with how much worse the model is when its values are shuffled.
type Feature struct {
	Name       string  `json:"name"`
	AUCLoss    float64 `json:"auc_loss"`
	Importance float64 `json:"importance"`
	// Tasks are there if the model has several.
	Tasks []TaskImportance `json:"tasks,omitempty"`
}

// TaskImportance is that of a column for one task.
type TaskImportance struct {
	Task       string  `json:"task"`
	Metric     string  `json:"metric"`
	Importance float64 `json:"importance"`
}

// How many features the terminal and the page show.
const featuresPrinted, featuresShown = 10, 60

// featureBar is a feature with its loss as a percentage of the largest.
type featureBar struct {
	Name, Loss string
	Percent    float64
}

// importanceChart is the most important features, with what to say about them.
type importanceChart struct {
	Bars          []featureBar
	What, Records string
	More          int
}

func (i *Importance) chart(most int) *importanceChart {
	if i == nil || len(i.Features) == 0 {
		return nil
	}
	c := &importanceChart{Records: show.Grouped(i.Samples) + " records of " + i.Split, More: max(0, len(i.Features)-most)}
	value := func(f Feature) float64 { return f.Importance }
	if c.What = MetricTitle(i.Metric) + " added"; i.Metric == "" || i.Metric == eval.AUC {
		c.What, value = "AUC lost", func(f Feature) float64 { return f.AUCLoss }
	}
	for _, f := range i.Features[:len(i.Features)-c.More] {
		figure, least := strings.Replace(fmt.Sprintf("%.4f", value(f)), "-0.0000", "0.0000", 1), 1e-4
		if i.Metric == eval.RMSE { // in the unit of the label
			figure, least = Figure(value(f)), 1e-30
		}
		c.Bars = append(c.Bars, featureBar{f.Name, figure, 100 * max(0, value(f)) / max(value(i.Features[0]), least)})
	}
	return c
}

func (i *Importance) lines() []string {
	lines := i.topLines(featuresPrinted)
	if lines != nil && len(i.Features) > featuresPrinted {
		lines = append(lines, fmt.Sprintf("%d more are in %s", len(i.Features)-featuresPrinted, ResultFile))
	}
	return lines
}

// topLines show the most important features, after an empty line.
func (i *Importance) topLines(most int) []string {
	c := i.chart(most)
	if c == nil {
		return nil
	}
	var rows [][]string
	for _, b := range c.Bars {
		rows = append(rows, []string{show.Clip(text.Line(b.Name), 36), b.Loss, strings.Repeat("#", int(b.Percent*0.3+0.5))})
	}
	return append([]string{"", "feature importance: " + strings.ToLower(c.What) + " by shuffling, on " + c.Records}, show.Columns("lrl", rows)...)
}
