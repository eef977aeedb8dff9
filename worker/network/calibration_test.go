package network

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestTheLossIsThatOfTheCalibratedLogit(t *testing.T) {
	j := &job.Job{Spec: job.Spec{Train: job.Train{PositiveWeight: 3}, Calibration: job.Calibration{Slope: 0.5, Offset: -1}}}
	tr := &Network{cfg: Config{Job: j}, Head: j.Head(), learned: calibrationInTraining(j, j.Head()), dLogits: make([]float32, 1)}
	loss := tr.loss([]float32{2}, []float32{0}, nil, 0.25)
	// The served logit is 0, so positives of weight 3 make the odds 3 to 1.
	if math.Abs(loss-math.Log(4)) > 1e-6 || math.Abs(float64(tr.dLogits[0])-0.75*0.5/4) > 1e-7 {
		t.Errorf("loss %v, gradient %v", loss, tr.dLogits)
	}
	j.Spec.Data.Fields = []job.Field{{Name: "position", ScoringValue: "1"}}
	tr.learned = calibrationInTraining(j, j.Head())
	if loss := tr.loss([]float32{0}, []float32{0}, nil, 1); math.Abs(loss-math.Log(2)) > 1e-6 {
		t.Errorf("with a scoring value the loss is %v, and not that of the network's own logit", loss)
	}
}
