package coordinator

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
		{"a busy day", 1, eval.Result{Samples: 1e6, MeanScore: 0.2, MeanLabel: 0.25}, 0.225},
		{"a week", 7, eval.Result{Samples: 1e6, MeanScore: 0.2, MeanLabel: 0.25}, 0.2437},
		{"a halved rate", 1, eval.Result{Samples: 1000, MeanScore: 0.2, MeanLabel: 0.1}, 0.1},
		{"a halved rate of negatives", 1, eval.Result{Samples: 1000, MeanScore: 0.8, MeanLabel: 0.9}, 0.9},
		{"three records", 1, eval.Result{Samples: 3, MeanScore: 0.2, MeanLabel: 2.0 / 3}, 0.2111},
		{"no positive", 1, eval.Result{Samples: 30, MeanScore: 0.2}, 0.2},
		{"a regression", 1, eval.Result{Type: model.Regression, Samples: 1e6, MeanScore: 10, MeanLabel: 12}, 11},
		{"a regression around 0", 1, eval.Result{Type: model.Regression, Samples: 1e6}, 0},
	} {
		got := c.served.MeanLabel + smoothing{Days: c.days}.after(c.served).Kept[0]
		if !(math.Abs(got-c.want) < 0.001) {
			t.Errorf("after %s the level is %.4f, want %v", c.name, got, c.want)
		}
	}
}
