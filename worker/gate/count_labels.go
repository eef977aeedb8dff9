package gate

import (
	"math"

	"github.com/fathom-train/fathom/compute/kernel"
	models "github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/report"
)

// labelCounts are the counts of one task's labels.
type labelCounts struct {
	job.Task
	labels      int64
	least, most float64
	// Numbers below low or above high are far outside those of the recent files.
	low, high float64
	totals
}

// The sums of a task. Those of its classes come last.
const (
	ofLabels = iota
	ofPositives
	ofZeros
	ofNegatives
	ofOutliers
	ofAbsolute
	ofLogarithms
	ofClasses
)

func newLabelCounts(t job.Task, h history) labelCounts {
	c := labelCounts{Task: t, least: math.Inf(1), most: math.Inf(-1), low: math.Inf(-1), high: math.Inf(1), totals: make(totals, ofClasses+len(t.Classes))}
	if least, most := rangeOf(h.numbers(t.Name)); least < most {
		c.low, c.high = least-(most-least), most+(most-least)
	}
	return c
}

// add counts the labels of the k-th task.
func (c *labelCounts) add(b *dataset.Batch, k int) {
	s := make([]sums, len(c.totals))
	for r := range b.N {
		label, w := b.Truth(r, r+1)[k], float64(b.Weight(r))
		if label != label || w == 0 {
			continue
		}
		c.labels++
		s[ofLabels].add(w, float64(label)-float64(c.Mean)) // centered, or the squares of large labels would lose their spread
		s[ofPositives].count(float64(w * float64(c.Binarized(label))))
		switch c.Type {
		case models.Multiclass:
			s[ofClasses+int(label)].count(w)
		case models.Regression:
			c.addNumber(s, w, float64(label))
		}
	}
	c.totals.add(s)
}

func (c *labelCounts) addNumber(s []sums, w, y float64) {
	c.least, c.most = min(c.least, y), max(c.most, y)
	if s[ofAbsolute].add(w, math.Abs(y)); y == 0 {
		s[ofZeros].count(w)
	} else {
		s[ofLogarithms].add(w, kernel.Ln(math.Abs(y)))
	}
	if y < 0 {
		s[ofNegatives].count(w)
	}
	if y < c.low || y > c.high {
		s[ofOutliers].count(w)
	}
}

func (c *labelCounts) report() report.TaskStats {
	share := func(of int) report.Estimate { return c.at(of).shareOf(c.at(ofLabels)) }
	t := report.TaskStats{Task: c.Name, Labels: c.labels, LabelRate: share(ofPositives).Mean, LabelRateSize: share(ofPositives).Size}
	switch {
	case c.labels == 0:
	case c.Type == models.Multiclass:
		t.Classes = map[string]report.Estimate{}
		for k, class := range c.Classes {
			t.Classes[class] = share(ofClasses + k)
		}
	case c.Type == models.Regression:
		t.Numbers = &report.NumberStats{Estimate: c.at(ofLabels).mean(), Min: c.least, Max: c.most, MeanAbsolute: c.at(ofAbsolute).mean().Mean,
			Logarithm: c.at(ofLogarithms).mean(), Zeros: share(ofZeros), Negatives: share(ofNegatives), Outliers: share(ofOutliers)}
		t.Numbers.Mean += float64(c.Mean)
	}
	return t
}
