package job

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
)

// Calibration maps the network's logit to Slope*logit + Offset. The map is part of the model: an exported job has
// the one that was fitted, and a warm start inherits it and trains through it.
type Calibration struct {
	// Method says how the map is fitted when training ends; empty: it is not, and a bad calibration is warned about.
	Method string `json:"method,omitempty"`
	// Slope is 0 while there is no map.
	Slope  float32 `json:"slope,omitempty"`
	Offset float32 `json:"offset,omitempty"`
}

// The values of Calibration.Method.
const (
	CalibrationPlatt = "platt"
	CalibrationNone  = "none"
)

// SplitLearned names the training split in an order to score it after the final stage, for the level of an update.
const SplitLearned = "learned"

func (c *checker) calibration(j *Job) {
	if of := j.Spec.Calibration; of.Slope == 0 && of.Offset != 0 || of.Slope != 0 && j.Spec.Search != nil {
		c.fault("spec.calibration", "fathom fills in slope and offset: leave them out")
	}
}

// WithCalibration returns the job with a fitted map: that of each task, or else of its one label.
func (j *Job) WithCalibration(of func(task int) (slope, offset float32)) *Job {
	s := j.apart()
	for i := range s.Spec.Data.Tasks {
		s.Spec.Data.Tasks[i].Slope, s.Spec.Data.Tasks[i].Offset = of(i)
	}
	if len(s.Spec.Data.Tasks) == 0 {
		s.Spec.Calibration.Slope, s.Spec.Calibration.Offset = of(0)
	}
	return s
}

// Recalibrated returns the map that gives the scores sigmoid(slope*logit(p) + offset), where the job's own gives p.
func (j *Job) Recalibrated(slope, offset float64) Calibration {
	c := j.Spec.Calibration
	was := float64(cmp.Or(c.Slope, 1))
	sampling := kernel.Ln(j.Spec.Data.NegativeRate) // is added behind the map
	c.Slope, c.Offset = float32(slope*was), float32(float64(slope*(float64(c.Offset)+sampling))+offset-sampling)
	return c
}

const (
	// biasGain is the share of its error that the output bias of a warm start corrects in a step, at a pipeline
	// depth of 0. Later gradients need smaller steps.
	biasGain = 0.8
	// biasGains bounds the sum of these shares over the job: more would forget all but the last records.
	biasGains = 12
	// biasKick bounds how far a single record moves the bias, in logits.
	biasKick = 0.05
)

// absoluteWeights reports whether the scale of the weights is that of the gradients.
func (d *Data) absoluteWeights() bool { return d.Weight != "" && d.Rules < RulesRecords }

// odds are those of the weighted positives. Half a record of each class keeps them finite.
func (j *Job) odds(rows int64, positives float64) float64 {
	half := 0.5 / float64(rows)
	return float64(j.Spec.Train.PositiveWeight) * (positives + half) / (1 - positives + half)
}

func logOf(odds float64) *float32 { return new(float32(kernel.Ln(odds))) }

// biasRate is the SGD rate with which the output bias makes a fraction of a Newton step. The reduced rates of a warm
// start would take weeks to follow a change of the click rate. The curvature of the loss depends on the odds that the model
// predicts, which move from those of its earlier data to those of the new. gains bounds the sum of the fractions.
func (j *Job) biasRate(rows int64, odds, before, gains float64) float32 {
	t := &j.Spec.Train
	w := float64(t.PositiveWeight)
	curvature := func(odds float64) float64 { return w * odds / float64((w+odds)*(1+odds)) }
	gain := min(biasGain/float64(1+j.Depth()), gains/float64(j.Steps(rows)))
	rate := min(gain/max(curvature(odds), curvature(before)), biasKick*float64(t.BatchSize)/max(1, w))
	if slope := float64(j.Spec.Calibration.Slope); slope != 0 {
		rate /= float64(slope * slope)
	}
	return round(rate)
}

// tuneOutputBias applies the settings of the output bias, which is the model's last single bias.
func (j *Job) tuneOutputBias(all []Dense) {
	t := &j.Spec.Train
	for i, d := range slices.Backward(all) {
		if d.Size != 1 || !strings.HasSuffix(d.Name, "bias") {
			continue
		}
		if t.BiasInit != nil && *t.BiasInit != 0 {
			all[i].Init = random.Init{Kind: "constant", Scale: *t.BiasInit}
		}
		if o := d.Optimizer; t.BiasLearningRate != 0 {
			all[i].Optimizer = optim.Config{Name: optim.SGD, LearningRate: t.BiasLearningRate,
				Schedule: o.Schedule, WarmupSteps: o.WarmupSteps, DecaySteps: o.DecaySteps, Since: o.Since}.WithDefaults()
		}
		return
	}
}
