package coordinator

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// The model predicts 0.1, and half of the validation records are positive.
func TestWhichValidationsMayMoveTheMeanPrediction(t *testing.T) {
	for _, c := range []struct {
		name               string
		update, finalStage bool
		records            int
		moves              bool
	}{
		{"a first model with few records", false, false, 30, true},
		{"an update with few records", true, false, 30, false},
		{"an update with many records", true, false, 1000, true},
		{"an update that sets its mean after the final stage", true, true, 1000, false},
	} {
		j := new(job.Job)
		j.Spec.Calibration.Method = job.CalibrationPlatt
		j.Spec.Data.NegativeRate = 1
		j.Spec.Data.Holdout = &job.Holdout{Valid: 0.1}
		if c.update {
			j.Spec.From = new(job.From)
		}
		if c.finalStage {
			j.Spec.Train.FinalStage = new(job.FinalStage)
		}
		status := &proto.JobStatus{Phase: proto.Phase_PHASE_EVALUATING, Splits: []*proto.SplitInfo{{Split: splitValid, Rows: uint64(c.records)}}}
		r := &run{job: j, measured: j, entry: &entry{position: &position{status: status, Split: splitValid}}}

		scores := []float32{0.05, 0.05, 0.15, 0.15}
		var block eval.Accumulator
		for i := range c.records / 2 {
			block.Add(scores[i%2*2:][:2], []float32{0, 1}, nil)
		}
		var blocks eval.Collector
		blocks.Add(0, &block)
		result, err := blocks.Result()
		if err != nil {
			t.Fatal(err)
		}
		fitted := r.fitter()(&blocks, result)
		mean := 0.0
		for _, score := range scores {
			logit := math.Log(float64(score / (1 - score)))
			mean += 0.25 / (1 + math.Exp(-float64(fitted.GetSlope())*logit-float64(fitted.GetOffset())))
		}
		if right := c.moves && mean > 0.3 || !c.moves && math.Abs(mean-0.1) < 0.005; !right {
			t.Errorf("%s gets the mean prediction %.3f", c.name, mean)
		}
	}
}
