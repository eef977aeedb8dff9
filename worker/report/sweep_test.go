package report

import (
	"math"
	"strings"
	"testing"
)

func TestMeanAndDeviationAreThoseOfASample(t *testing.T) {
	if mean, d := meanDeviation([]float64{1, 2, 4, 5}); mean != 3 || math.Abs(d-math.Sqrt(10.0/3)) > 1e-12 {
		t.Errorf("mean %v, deviation %v", mean, d)
	}
	if mean, d := meanDeviation([]float64{7}); mean != 7 || d != 0 {
		t.Errorf("of one: mean %v, deviation %v", mean, d)
	}
}

func TestSeedsAreSummedUpByTask(t *testing.T) {
	var s Sweep
	for _, rmse := range []float64{1, 2, 3} {
		s.Seeds = append(s.Seeds, Seed{Result: &Result{Metrics: map[string]Quality{"test": {Tasks: []Quality{{Task: "price", Values: map[string]float64{"rmse": rmse}}}}}}})
	}
	var text strings.Builder
	if s.WriteSummary(&text); !strings.Contains(strings.Join(strings.Fields(text.String()), " "), "price test rmse 2.0000 1.0000") {
		t.Error(text.String())
	}
}
