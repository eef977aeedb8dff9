package explain

import (
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/ps/newfile"
	"github.com/fathom-train/fathom/worker/report"
)

// measures has the metrics of one output of one model, by segment.
type measures struct {
	output     *model.Output
	thresholds []float64
	means      map[eval.Segment]*means
	ranker     eval.Ranker
	rankings   map[eval.Segment]*eval.Ranking
	// margins says that the scores of a binary task are no probabilities, so that only their order counts.
	margins bool
	// bins has all records by the log odds of their scores.
	bins [2 * logitMax * binsPerLogit]eval.Means
}

const logitMax, binsPerLogit = 12, 8

// means has the metrics of a segment that are weighted means over its records.
type means struct {
	records                                             int64
	loss, prediction, label, squared, absolute, correct eval.Ratio
	// flagged has the precision, the recall and the F1 score at each threshold.
	flagged [][3]eval.Ratio
	// classes has the AUC of each, as far as they occur.
	classes []*eval.Ratio
}

func newMeasures(o *model.Output, thresholds []float64, grouped bool, memory int) *measures {
	m := &measures{output: o, means: map[eval.Segment]*means{}}
	if o.Type == model.Binary {
		m.thresholds = thresholds
	}
	m.ranker.Grouped, m.ranker.Memory = grouped, memory
	m.ranker.Create = func() (eval.Scratch, error) { return newfile.Scratch("") }
	return m
}

// add takes in a record. s has its score, its segments and its group.
func (m *measures) add(s eval.Sample, r model.Record) error {
	s.Label, s.Weight, s.Positive = r.Truth, r.Weight, r.Label == 1
	for at := range s.Each {
		if m.means[at] == nil {
			m.means[at] = &means{flagged: make([][3]eval.Ratio, len(m.thresholds)), classes: make([]*eval.Ratio, len(m.output.Classes))}
		}
		m.means[at].add(m, &s, r)
	}
	if m.output.Type == model.Multiclass {
		return nil
	}
	if m.output.Type == model.Binary {
		m.margins = m.margins || s.Score < 0 || s.Score > 1
		p := min(max(s.Score, 1e-5), 1-1e-5)
		logit := float64(kernel.Log(float32(p / (1 - p))))
		m.bins[int((logit+logitMax)*binsPerLogit)].Add(s.Score, float64(r.Truth), float64(r.Weight))
	}
	return m.ranker.Add(s)
}

func (a *means) add(m *measures, s *eval.Sample, r model.Record) {
	b, truth, weight := s.Bucket, float64(r.Truth), float64(r.Weight)
	a.records++
	a.loss.AddValue(b, r.Loss, weight)
	if m.output.Type == model.Multiclass { // its score is the likeliest class
		a.correct.AddValue(b, indicator(s.Score == truth), weight)
		if a.classes[int(truth)] == nil {
			a.classes[int(truth)] = new(eval.Ratio)
		}
		a.classes[int(truth)].AddValue(b, float64(r.Score), weight)
		return
	}
	a.prediction.AddValue(b, s.Score, weight)
	a.label.AddValue(b, truth, weight)
	if m.output.Type == model.Regression {
		a.squared.AddValue(b, (s.Score-truth)*(s.Score-truth), weight)
		a.absolute.AddValue(b, math.Abs(s.Score-truth), weight)
	}
	for i, threshold := range m.thresholds {
		flagged, positive := float64(weight*indicator(s.Score >= threshold)), float64(weight*truth)
		hit := float64(flagged * truth)
		a.flagged[i][0].Add(b, hit, flagged)
		a.flagged[i][1].Add(b, hit, positive)
		a.flagged[i][2].Add(b, float64(2*hit), flagged+positive)
	}
}

func indicator(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// metric is a named statistic.
type metric struct {
	name string
	eval.Statistic
}

// of returns the metrics of a segment: those within groups, and then the one that the task is usually judged by. Their names are the same for every model.
func (m *measures) of(at eval.Segment) []metric {
	a := m.means[at]
	if m.output.Type == model.Multiclass {
		var classes []eval.Statistic
		for _, class := range a.classes {
			if class != nil {
				classes = append(classes, class.Statistic(true))
			}
		}
		return []metric{{eval.Accuracy, a.correct.Statistic(true)}, {eval.AUC, eval.MeanOf(classes)}, {eval.LogLoss, a.loss.Statistic(false)}}
	}
	var all []metric
	r := m.rankings[at]
	if m.ranker.Grouped {
		all = []metric{{eval.NDCG, r.NDCG}, {eval.GAUC, r.GAUC}}
	}
	if m.output.Type == model.Regression {
		return append(all, metric{eval.RMSE, a.squared.Statistic(false).Root()}, metric{eval.MAE, a.absolute.Statistic(false)},
			metric{eval.AUC, r.AUC}, metric{eval.LogLoss, a.loss.Statistic(false)},
			metric{report.MeanPrediction, a.prediction.Statistic(false)}, metric{report.MeanLabel, a.label.Statistic(false)})
	}
	all = append(all, metric{eval.AUC, r.AUC}, metric{"average_precision", r.AveragePrecision})
	ofProbabilities := []metric{{eval.LogLoss, a.loss.Statistic(false)}}
	for i, threshold := range m.thresholds {
		for k, name := range []string{"precision", "recall", "f1"} {
			ofProbabilities = append(ofProbabilities, metric{fmt.Sprintf("%s@%g", name, threshold), a.flagged[i][k].Statistic(true)})
		}
	}
	ofProbabilities = append(ofProbabilities, metric{report.MeanPrediction, a.prediction.Statistic(true)})
	for i := 0; i < len(ofProbabilities) && m.margins; i++ {
		ofProbabilities[i].Statistic = eval.Undefined()
	}
	return slices.Concat(all, ofProbabilities, []metric{{report.MeanLabel, a.label.Statistic(true)}})
}

// curves returns what the page draws of a binary task.
func (m *measures) curves(name string) report.Curves {
	c := report.Curves{Task: m.output.Name, Model: name, Thresholds: m.rankings[everything].Curve}
	var joined report.Group
	var weight float64
	for i := 0; i < len(m.bins) && !m.margins; i++ {
		if m.bins[i].Samples == 0 {
			continue
		}
		bin := m.bins[i].Bin()
		weight += m.bins[i].Weight
		share := m.bins[i].Weight / weight
		joined.Samples += bin.Samples
		joined.MeanPrediction += float64(share * (bin.MeanScore - joined.MeanPrediction))
		joined.MeanLabel += float64(share * (bin.MeanLabel - joined.MeanLabel))
		if 15*int64(joined.Samples) >= m.means[everything].records {
			c.Reliability = append(c.Reliability, joined)
			joined, weight = report.Group{}, 0
		}
	}
	if joined.Samples > 0 {
		c.Reliability = append(c.Reliability, joined)
	}
	return c
}
