package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/proto/text/show"
)

// Group is some records, with what was predicted for them and what happened.
type Group struct {
	Samples        uint64  `json:"samples"`
	MeanPrediction float64 `json:"mean_prediction"`
	MeanLabel      float64 `json:"mean_label"`
	// Effective is as in Quality.
	Effective float64 `json:"effective_samples,omitempty"`
}

// GroupOf describes at least one record.
func GroupOf(m *eval.Means) Group {
	b := m.Bin()
	return Group{b.Samples, b.MeanScore, b.MeanLabel, ifWeighted(m.Effective(), b.Samples)}
}

func (q Quality) group() Group { return Group{q.Samples, *q.MeanPrediction, *q.MeanLabel, q.Effective} }

// Errors is by how many standard errors the label rate differs from the prediction. Scores that vary within
// the group make the true number larger.
func (g Group) Errors() float64 {
	p := min(max(g.MeanPrediction, 1e-7), 1-1e-7)
	return math.Abs(g.MeanLabel-p) / math.Sqrt(p*(1-p)/cmp.Or(g.Effective, float64(g.Samples)))
}

// off reports whether the prediction is wrong by more than 5 %, and chance does not explain that.
func (g Group) off() bool {
	return math.Abs(g.MeanPrediction-g.MeanLabel) > 0.05*g.MeanLabel && g.Errors() > 3
}

// Segment is the records that have one value in a field, or one that the model does not know.
type Segment struct {
	Field string `json:"field"`
	// Value is the text of a value, or says in parentheses which records these are.
	Value string `json:"value"`
	Group
}

// Calibrated says how well the probabilities agree with the labels of held-out records.
type Calibrated struct {
	Split string `json:"split,omitempty"`
	// Slope and Offset are those that the model applies to its logit, if it has a calibration.
	Slope  float32 `json:"slope,omitempty"`
	Offset float32 `json:"offset,omitempty"`
	// Reliability has the records by ascending score, in groups of equal size.
	Reliability []Group `json:"reliability"`
	// Segments are the large ones with the clearest errors, the clearest first.
	Segments []Segment `json:"segments,omitempty"`
}

// ReliabilityOf converts the groups of an evaluation.
func ReliabilityOf(bins []eval.Bin) (all []Group) {
	for _, b := range bins {
		all = append(all, Group{b.Samples, b.MeanScore, b.MeanLabel, 0})
	}
	return all
}

// addCalibration describes the final model on the test split, or else on the validation split.
func (r *Result) addCalibration(s *proto.JobStatus, j *job.Job) {
	c := &Calibrated{Slope: j.Spec.Calibration.Slope, Offset: j.Spec.Calibration.Offset}
	fits := map[uint64]*proto.Calibration{} // by step
	for _, score := range s.GetScores() {
		fits[score.GetVersion()] = cmp.Or(score.GetCalibration(), fits[score.GetVersion()])
		dropped := j.Spec.Train.RestoreBest && score.GetSplit() == "valid" && !score.GetBest() && !score.GetCalibrated()
		if len(score.GetReliability()) == 0 || score.GetStage() != s.GetStage() || dropped || score.GetFinal() {
			continue
		}
		if fit := fits[score.GetVersion()]; fit != nil && score.GetCalibration() == nil {
			c.Slope, c.Offset = fit.GetSlope(), fit.GetOffset()
		}
		c.Split, c.Reliability, r.Calibration = score.GetSplit(), nil, c
		for _, b := range score.GetReliability() {
			c.Reliability = append(c.Reliability, Group{b.GetSamples(), b.GetMeanPrediction(), b.GetMeanLabel(), 0})
		}
	}
	valid, validated := r.Metrics["valid"]
	if s.GetPhase() != proto.Phase_PHASE_DONE { // the calibration is fitted at the end
		return
	}
	if slices.Contains(j.Spec.Data.Seen, "valid") { // a notice has said so
		return
	}
	if j.Spec.Calibration.Method == job.CalibrationPlatt && (!validated || len(valid.Tasks) == 0 && !valid.AUC.Defined()) {
		r.Warnings = append(r.Warnings, "no calibration was fitted: that needs validation records of both labels, from spec.data.holdout or spec.data.valid")
		return
	}
	q := r.Metrics[c.Split]
	if q.MeanLabel == nil || !q.AUC.Defined() || j.Spec.Calibration.Method == job.CalibrationNone || !q.group().off() {
		return
	}
	advice := "set spec.calibration.method: platt to correct that"
	switch {
	case j.Spec.Calibration.Method == job.CalibrationPlatt:
		advice = "the calibration was fitted on valid, so choose validation records that resemble these"
	case !validated:
		advice = "hold out validation records and " + advice
	}
	r.warnOfScores(fmt.Sprintf("on %s the mean prediction is %+.0f %% off the mean label; %s", c.Split, 100*(q.ratio()-1), advice))
}

// segmentRows is a table with a head; nil without segments.
func (c *Calibrated) segmentRows() [][]string {
	if len(c.Segments) == 0 {
		return nil
	}
	rows := [][]string{{"segment", "records", "mean prediction", "mean label", "off by more than chance"}}
	for _, s := range c.Segments {
		verdict := "no"
		if s.off() {
			verdict = "yes"
		}
		rows = append(rows, []string{s.Field + ": " + show.Clip(s.Value, 40), show.Grouped(s.Samples), fmt.Sprintf("%.4f", s.MeanPrediction), fmt.Sprintf("%.4f", s.MeanLabel), verdict})
	}
	return rows
}

// SegmentLines names the segments that are clearly miscalibrated, at most three.
func SegmentLines(all []Segment) (lines []string) {
	for _, s := range all {
		if s.off() && len(lines) < 3 {
			lines = append(lines, fmt.Sprintf("segment %s: %s: mean prediction %.4f, mean label %.4f", text.Line(s.Field), text.Line(show.Clip(s.Value, 40)), s.MeanPrediction, s.MeanLabel))
		}
	}
	return lines
}

// diagram is the reliability diagram.
func (c *Calibrated) diagram() *plot {
	model, ideal := series{Name: "model", Class: lineClass(0), Line: true}, series{Name: "perfect calibration", Class: lineClass(1) + " dash", Line: true}
	for _, g := range c.Reliability {
		title := fmt.Sprintf("%s records: mean prediction %.4f, mean label %.4f", show.Grouped(g.Samples), g.MeanPrediction, g.MeanLabel)
		model.Points = append(model.Points, point{X: g.MeanPrediction, Y: g.MeanLabel, Title: title})
	}
	top := c.Reliability[len(c.Reliability)-1].MeanPrediction
	ideal.Points = []point{{Bare: true}, {X: top, Y: top, Bare: true}}
	along := xAxis{label: "mean prediction", unit: 1, text: func(v float64) string { return fmt.Sprintf("%.3g", v) }}
	return newPlot(along, plotHeight, "Reliability: mean label by predicted probability, on "+c.Split, model, ideal)
}
