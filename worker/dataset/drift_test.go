package dataset

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
)

func TestDriftedNumbersAreNoticed(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 1))
	day := func(zeros, factor, shift float64) (numbers []float32) {
		for range 2000 {
			x := factor*math.Exp(draw.NormFloat64()) + shift
			if draw.Float64() < zeros {
				x = 0
			}
			numbers = append(numbers, float32(x))
		}
		return numbers
	}
	for name, c := range map[string]struct {
		zeros, factor, shift float64
		drifted              bool
	}{
		"an ordinary day": {0, 1.2, 0, false}, "mostly zeros": {0.9, 1, 0, false},
		"cents": {0, 100, 0, true}, "cents and mostly zeros": {0.9, 100, 0, true}, "thousands": {0.1, 0.001, 0, true}, "a counter": {0, 1, 100, true},
	} {
		h, m := derive.Histogram{Limit: histogramMax}, derive.Moments{}
		for _, x := range day(c.zeros, 1, 0) {
			h.Add(x, 1)
			m.Add(x)
		}
		today := day(c.zeros, c.factor, c.shift)
		for _, how := range []string{binMisfit(job.Field{Bins: 48, Edges: h.Edges(48)})(today), scaleMisfit(m.Standard())(today)} {
			if (how != "") != c.drifted {
				t.Errorf("%s: the notice is %q", name, how)
			}
		}
	}
}
