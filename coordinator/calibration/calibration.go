// Package calibration fits the slope and the offset that turn a model's logits into calibrated predictions (Platt scaling). It
// decides which of the two an evaluation may move. The coordinator decides when to evaluate.
package calibration

import (
	"cmp"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// Evaluation describes a scoring of records, to which a calibration is fitted.
type Evaluation struct {
	// Job is the job of the stage under way.
	Job *job.Job
	// Level is true for the fit after the final stage, which moves only the offset, and false for a validation.
	Level bool
	// Update says that the job continues from an earlier model. Job does not tell that in the final stage.
	Update bool
	// Smoothing is nil unless the update smooths its level.
	Smoothing *Smoothing
	// ValidRows is the number of validation records.
	ValidRows int64
	// SampledRate is the rate of positives among all new records, if the scored records are a random sample of them, and otherwise 0.
	SampledRate float64
}

// Fit returns the calibration for the scores in blocks, whose metrics are in result. It returns nil if a validation allows no fit.
func (e Evaluation) Fit(blocks *eval.Collector, result eval.Result) *proto.Calibration {
	j := e.Job
	if e.Level && e.Update {
		return cmp.Or(e.Smoothing, &Smoothing{}).fit(j, blocks, result, e.SampledRate)
	}
	// The bias of an update has followed all its records, and a few held-out ones know less than that.
	tiny := j.Spec.From != nil && e.ValidRows < levelLabels
	if e.Level {
		blocks.KeepSlope()
	} else if tiny || SetsLevelAtEnd(j) {
		blocks.KeepMean()
	}
	if j.FollowsRules() && j.Spec.From != nil && !j.Spec.From.NewLayers {
		blocks.TrustSlope()
	}
	if head := j.Head(); !head.Plain {
		return ofTasks(head.Calibrated(blocks, result))
	}
	slope, offset, ok := blocks.Platt(float64(j.Spec.Calibration.Slope), e.SampledRate)
	if !ok && !e.Level {
		return nil
	}
	c := j.Recalibrated(slope, offset)
	return &proto.Calibration{Slope: c.Slope, Offset: c.Offset}
}

// At returns the calibration that was fitted for the model of a step, or nil.
func At(scores []*proto.Score, step uint64) *proto.Calibration {
	for _, s := range scores {
		if c := s.GetCalibration(); c != nil && s.GetVersion() == step {
			return c
		}
	}
	return nil
}

func ofTasks(tasks []model.Task) *proto.Calibration {
	c := &proto.Calibration{}
	for _, t := range tasks {
		c.Tasks = append(c.Tasks, &proto.Calibration{Slope: t.Slope, Offset: t.Offset})
	}
	return c
}
