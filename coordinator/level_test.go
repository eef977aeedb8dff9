package coordinator

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

func TestOneDayMovesTheLevelOnlyPartly(t *testing.T) {
	for _, c := range []struct {
		name   string
		days   float64
		served eval.Result
		want   float64
	}{
		{"a busy day", 1, eval.Result{Samples: 1e6, MeanScore: 0.2, MeanLabel: 0.26}, 0.24},
		{"a week", 7, eval.Result{Samples: 1e6, MeanScore: 0.2, MeanLabel: 0.26}, 0.26},
		{"40 negatives", 1, eval.Result{Samples: 400, MeanScore: 0.84, MeanLabel: 0.9}, 0.86},
		{"three records", 1, eval.Result{Samples: 3, MeanScore: 0.2, MeanLabel: 2.0 / 3}, 0.2076},
		{"no positive", 1, eval.Result{Samples: 30, MeanScore: 0.2}, 0.2},
		{"a regression", 1, eval.Result{Type: model.Regression, Samples: 1e6, MeanScore: 10, MeanLabel: 13}, 12},
		{"a regression around 0", 1, eval.Result{Type: model.Regression, Samples: 1e6}, 0},
	} {
		got := smoothing{Days: c.days}.after(c.served).wanted(0, c.served) // as if training had changed nothing
		if !(math.Abs(got-c.want) < 0.001) {
			t.Errorf("after %s the level is %.4f, want %v", c.name, got, c.want)
		}
	}
}

// The first days of a lasting change are held back, and then come in one update. That must not leave more of the old level.
func TestDaysTogetherMoveTheLevelAsFarAsOneByOne(t *testing.T) {
	halved := eval.Result{Samples: 1e9, MeanScore: 0.2, MeanLabel: 0.1}
	nightly := halved
	for days := 1.0; days <= 7; days++ {
		nightly.MeanScore = smoothing{Days: 1}.after(nightly).wanted(0, nightly)
		together := smoothing{Days: days}.after(halved).wanted(0, halved)
		if math.Abs(together-nightly.MeanScore) > 1e-6 {
			t.Errorf("%v days give the level %.4f together, and %.4f one by one", days, together, nightly.MeanScore)
		}
	}
}

// A model scores the records that it has learned higher than the next day's. On real ratings with 45 records a day, that error once
// added up until the level was a third too low.
func TestTheErrorOfLearnedRecordsDoesNotAddUp(t *testing.T) {
	const rate, higher = 0.86, 0.04
	for _, records := range []uint64{45, 1e3, 1e6} {
		served := eval.Result{Samples: records, MeanScore: rate, MeanLabel: rate}
		for range 100 {
			learned := served
			learned.MeanScore = rate + higher // training makes the level of the next day right
			served.MeanScore = smoothing{Days: 1}.after(served).wanted(0, learned) - higher
		}
		if off := rate - served.MeanScore; off > 1.51*higher {
			t.Errorf("with %d records a day, the level ends %.3f too low", records, off)
		}
	}
}

func TestAnUpdateWithoutSmoothingMovesTheLevelByItsLabels(t *testing.T) {
	for samples, want := range map[uint64]float64{20: 0.1952, 400: 0.15, 1e6: 0.1} {
		got := smoothing{}.wanted(0, eval.Result{Samples: samples, MeanScore: 0.2, MeanLabel: 0.1})
		if !(math.Abs(got-want) < 0.001) {
			t.Errorf("after %d records the level is %.4f, want %v", samples, got, want)
		}
	}
}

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
		r := &run{job: j, measured: j, entry: &entry{position: &position{status: status, split: splitValid}}}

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
