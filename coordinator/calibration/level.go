package calibration

import (
	"cmp"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// The level is the mean prediction, which the offset of the calibration sets. An update that holds out a random sample of its records
// leaves it alone in its validations, because the chance of that sample would decide it. It sets the level once, after the final
// stage, by Smoothing.wanted.
//
// Much of what a model misses on one day is that day's chance, such as its weather. So a follower's update first scores its
// records with the model that it continues, and keeps a part of that error. Over many updates that is exponential smoothing of the
// errors, which needs no earlier records. Any other update keeps nothing.

const (
	// errorDecayPerDay is the daily factor in the exponential smoothing of the calibration error. It must not be large: the offset is fitted
	// on learned records, which score a little higher than the next day's, and whatever is kept of that error adds up from night to night.
	errorDecayPerDay = 1.0 / 3
	// levelLabels is the number of records with the rarer label at which a day's rate is about as uncertain as its level. Such a
	// day moves the offset half of the way.
	levelLabels = 40
)

// Smoothing says how much of the earlier model's error in the level an update keeps. It is stored with the job, and replaced as a
// whole. The zero value keeps nothing.
type Smoothing struct {
	// Days is the time that the update's records span.
	Days float64 `json:"days"`
	// Kept is by how much the mean prediction of each output is to exceed the mean label. It is nil until the earlier model has been scored.
	Kept []float64 `json:"kept,omitempty"`
}

// SetsLevelAtEnd reports whether a job is an update that sets its level after the final stage, and not by its validations.
func SetsLevelAtEnd(j *job.Job) bool {
	h := j.Spec.Data.Holdout
	return j.Spec.From != nil && j.Spec.Calibration.Method == job.CalibrationPlatt && len(j.FinalSplits()) > 0 && h.Random() && h.Validates()
}

// SmoothingOf returns nil unless a follower's job is an update with times that fits its level on its training records.
func SmoothingOf(j *job.Job, data *proto.DataReport) *Smoothing {
	d := &j.Spec.Data
	if !SetsLevelAtEnd(j) || !j.FollowsRules() || j.Spec.From.NewLayers || data.GetNewestUnix() == 0 || len(d.FixedColumns()) > 0 || d.Retrieval() != nil {
		return nil
	}
	// An hour counts as a day, because the next one resembles it as much.
	return &Smoothing{Days: max(1, float64(data.GetNewestUnix()-data.GetOldestUnix())/(24*60*60))}
}

// outputsOf returns the result of each output.
func outputsOf(r eval.Result) []eval.Result {
	if len(r.Parts) == 0 {
		return []eval.Result{r}
	}
	return r.Parts
}

// After returns the smoothing with what it keeps of the earlier model's errors. served are that model's scores on the new records.
func (s Smoothing) After(served eval.Result) *Smoothing {
	for _, r := range outputsOf(served) {
		s.Kept = append(s.Kept, (r.MeanScore-r.MeanLabel)*kernel.Pow(errorDecayPerDay, s.Days))
	}
	return &s
}

// wanted returns the mean prediction that the learned records of an output are to get. With few labels it stays near the one that
// training has left, which follows the rate slowly but without a bias.
func (s Smoothing) wanted(output int, learned eval.Result) float64 {
	labels := float64(learned.Samples)
	if learned.Type == "" || learned.Type == model.Binary {
		labels = float64(labels * min(learned.MeanLabel, 1-learned.MeanLabel))
	}
	kept := 0.0
	if s.Kept != nil {
		kept = s.Kept[output]
	}
	off := learned.MeanLabel + kept - learned.MeanScore
	return learned.MeanScore + off*labels/(labels+levelLabels)
}

// fit returns the calibration with which the learned records get the wanted level. rate is Evaluation.SampledRate.
func (s Smoothing) fit(j *job.Job, blocks *eval.Collector, learned eval.Result, rate float64) *proto.Calibration {
	blocks.KeepSlope()
	head := j.Head()
	if head.Plain {
		offset := 0.0
		learned.MeanLabel = cmp.Or(rate, learned.MeanLabel)
		if mean := s.wanted(0, learned); 0 < mean && mean < 1 {
			_, offset, _ = blocks.Platt(float64(j.Spec.Calibration.Slope), mean)
		}
		c := j.Recalibrated(1, offset)
		return &proto.Calibration{Slope: c.Slope, Offset: c.Offset}
	}
	var means []float64
	for k, r := range learned.Parts {
		r.Samples = head.TellingSamples(k, r.Samples)
		means = append(means, s.wanted(k, r))
	}
	return ofTasks(head.Levelled(blocks, learned, means))
}
