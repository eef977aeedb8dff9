package calibration

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/compute/model"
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
		got := Smoothing{Days: c.days}.After(c.served).wanted(0, c.served) // as if training had changed nothing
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
		nightly.MeanScore = Smoothing{Days: 1}.After(nightly).wanted(0, nightly)
		together := Smoothing{Days: days}.After(halved).wanted(0, halved)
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
			served.MeanScore = Smoothing{Days: 1}.After(served).wanted(0, learned) - higher
		}
		if off := rate - served.MeanScore; off > 1.51*higher {
			t.Errorf("with %d records a day, the level ends %.3f too low", records, off)
		}
	}
}

func TestAnUpdateWithoutSmoothingMovesTheLevelByItsLabels(t *testing.T) {
	for samples, want := range map[uint64]float64{20: 0.1952, 400: 0.15, 1e6: 0.1} {
		got := Smoothing{}.wanted(0, eval.Result{Samples: samples, MeanScore: 0.2, MeanLabel: 0.1})
		if !(math.Abs(got-want) < 0.001) {
			t.Errorf("after %d records the level is %.4f, want %v", samples, got, want)
		}
	}
}
