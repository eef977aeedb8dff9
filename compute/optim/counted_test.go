package optim

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

// The reference follows the formulas of counted.go in float64. The row occurs in a third of the steps.
func TestVersion3FollowsItsFormulas(t *testing.T) {
	for _, longest := range []float64{0, 0.05} {
		const rate, decay, epsilon, steps = 0.1, 0.01, 1e-3, 300
		o, err := New(Config{Version: CountingVersion, LearningRate: rate, WeightDecay: decay, Epsilon: epsilon, TrustMax: float32(longest),
			Schedule: Linear, DecaySteps: steps + 1})
		if err != nil {
			t.Fatal(err)
		}
		r := rand.New(rand.NewPCG(1, 2))
		w, slots := []float32{0.3, -0.2, 0.1}, make([]float32, o.Slots(3))
		want := []float64{0.3, -0.2, 0.1}
		var count, squares float64
		for step := 1.0; step <= steps; step++ {
			if r.IntN(3) > 0 {
				continue
			}
			occurrences := 1 + r.Uint32N(4)
			g := []float32{r.Float32() - 0.5, r.Float32() - 0.5, r.Float32()}
			o.Update(w, slots, g, Step{T: uint64(step), Rate: 1, Count: occurrences})

			count += float64(occurrences)
			var decayed [3]float64
			var norm2 float64
			for i := range decayed {
				decayed[i] = float64(g[i]) + decay*step*float64(occurrences)/count*want[i]
				norm2 += decayed[i] * decayed[i]
			}
			squares += norm2 / 3
			size := rate / (math.Sqrt(squares/step) + epsilon)
			if longest > 0 {
				size = min(size, longest/math.Sqrt(norm2))
			}
			for i := range want {
				want[i] -= (1 - step/(steps+1)) * size * decayed[i]
			}
		}
		for i := range want {
			if math.Abs(float64(w[i])-want[i]) > 1e-4 || len(slots) != 2 {
				t.Errorf("trust_max %v: the weights are %v with %d slots, want %v with 2", longest, w, len(slots), want)
			}
		}
	}
}

func TestVersion3LeavesNoSubnormalWeight(t *testing.T) {
	o, err := New(Config{Version: CountingVersion, LearningRate: 0.5, WeightDecay: 1, Epsilon: 1})
	if err != nil {
		t.Fatal(err)
	}
	w, slots := []float32{1}, make([]float32, 2)
	for step := uint64(1); step <= 100; step++ {
		o.Update(w, slots, []float32{0}, At(step))
	}
	if w[0] != 0 {
		t.Errorf("the decayed weight is %v", w[0])
	}
}

func TestVersion3RefusesWhatItLacks(t *testing.T) {
	for want, c := range map[string]Config{
		"adam has no version 3": {Name: Adam}, "every_row": {EveryRow: true}, "beta1": {Beta1: 0.5}, "granularity": {Granularity: Table},
	} {
		c.Version = CountingVersion
		if _, err := New(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: the error is %v, want one about %s", c, err, want)
		}
	}
}
