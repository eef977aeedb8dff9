package schema

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestALowerRateIsNotTakenForLateLabels(t *testing.T) {
	step := func(days, share float64) func(float64) float64 {
		return func(age float64) float64 {
			if age < days {
				return share
			}
			return 1
		}
	}
	for name, c := range map[string]struct {
		arrived func(age float64) float64
		late    bool
	}{
		"an exponential delay":        {func(age float64) float64 { return 1 - math.Exp(-age/2) }, true},
		"a delay of some labels":      {func(age float64) float64 { return 1 - 0.7*math.Exp(-age/2) }, true},
		"a uniform delay":             {func(age float64) float64 { return min(1, age/5) }, true},
		"labels that come in a batch": {step(3, 0), true},
		"half the rate for five days": {step(5, 0.5), false},
		"half the rate for two weeks": {step(14, 0.5), false},
	} {
		for seed := range uint64(5) {
			r := rand.New(rand.NewPCG(seed, 1))
			records := make([]aged, 100_000)
			for i := range records {
				age := 60 * float64(i) / float64(len(records))
				records[i] = aged{age, r.Float64() < 0.2*c.arrived(age)}
			}
			if days, _, sudden := findDelay(records); (days > 0 && !sudden) != c.late {
				t.Errorf("%s, seed %d: the delay is %v days, and sudden is %v", name, seed, days, sudden)
			}
		}
	}
}
