package gate

import (
	"math/rand/v2"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

func TestOnlyLabelsThatAreNotScrambledDependOnAField(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	score := func(values int, low, high float64) float64 {
		groups, labels := make([]int, 3000), make([]float32, 3000)
		for i := range groups {
			groups[i] = int(float64(values) * r.Float64() * r.Float64())
			labels[i] = indicator(r.Float64() < []float64{low, high}[groups[i]%2])
		}
		return dependence(groups, labels)
	}
	for _, values := range []int{2, 10, 300, 3000} {
		for _, rate := range []float64{0, 0.003, 0.03, 0.5} {
			for range 200 {
				if z := score(values, rate, rate); z > sigmas {
					t.Errorf("random labels at a rate of %v depend on %d values by %.1f standard errors", rate, values, z)
				}
			}
		}
		if z := score(values, 0.1, 0.5); z < sigmas {
			t.Errorf("the labels depend on %d values by only %.1f standard errors", values, z)
		}
	}
}

func TestAModelThatLacksItsInputsMayGuess(t *testing.T) {
	sound := func(m *measured) { m.dependent = map[string]bool{"": true} }
	for name, c := range map[string]struct {
		period *measured
		want   string
	}{
		"a dropped column":       {day(missing(1), auc(0.5), sound), "missing"},
		"only new ids":           {day(unknown(1), auc(0.5), sound), "unknown"},
		"scrambled labels too":   {day(missing(1), auc(0.5)), "missing file_auc"},
		"inverted labels too":    {day(missing(1), auc(0.3), sound), "missing file_auc"},
		"another column's label": {day(auc(0.5), sound), "file_auc"},
		"one very active user":   {day(values(20)), ""},
		"a placeholder":          {day(values(1.5)), "cardinality"},
	} {
		if got := failed(&job.Gate{AcceptLasting: new(true)}, c.period, day(), day()); got != c.want {
			t.Errorf("a day with %s fails %q, want %q", name, got, c.want)
		}
	}
}
