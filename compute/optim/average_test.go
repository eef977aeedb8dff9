package optim

import (
	"math"
	"slices"
	"testing"
)

// Averaging changes what is seen at the end of a period, and nothing else.
func TestAveragingShowsTheAverageAndTrainsOn(t *testing.T) {
	t.Parallel()
	const period, n = 21, 5
	for _, name := range Names() {
		plain, err := New(Config{Name: name, LearningRate: 0.1})
		if err != nil {
			t.Fatal(err)
		}
		averaged, err := New(Config{Name: name, LearningRate: 0.1, AverageSteps: period})
		if err != nil {
			t.Fatal(err)
		}
		w, got := slices.Repeat([]float32{1}, n), slices.Repeat([]float32{1}, n)
		slots, more := make([]float32, plain.Slots(n)), make([]float32, averaged.Slots(n))
		var average [n]float64
		for step, last := uint64(1), uint64(0); step <= 4*period; step++ {
			g := make([]float32, n)
			for i := range g {
				g[i] = float32(math.Sin(float64(step * uint64(i+1))))
			}
			plain.Update(w, slots, g, At(step))
			averaged.Update(got, more, g, At(step))
			if step%period%8 == 0 {
				share := min(1, float64(step-last)/(0.3*float64(step)))
				for i := range average {
					average[i] += share * (float64(w[i]) - average[i])
				}
				last = step
			}
			for i := range got {
				if step%period != 0 && got[i] != w[i] || step%period == 0 && math.Abs(float64(got[i])-average[i]) > 1e-5 {
					t.Fatalf("%s, step %d: %v; without averaging %v, whose average is %v", name, step, got, w, average)
				}
			}
		}
	}
}
