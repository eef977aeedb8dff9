package optim

import (
	"math"
	"testing"
)

func TestSumKeepsCountingWhereFloatsSkipWholeNumbers(t *testing.T) {
	o, err := New(Config{Name: Sum})
	if err != nil {
		t.Fatal(err)
	}
	const steps, large = 100_000, 1 << 27
	w := []float32{0, large, large}
	for step := range uint64(steps) {
		o.Update(w, nil, []float32{3, 1, 0}, Step{T: 1 + step, Rate: 0.1})
	}
	if w[0] != 3*steps || math.Abs(float64(w[1]-large)/steps-1) > 0.05 || w[2] != large {
		t.Errorf("the counters have grown by %v, %v and %v in %d steps of 3, 1 and 0", w[0], w[1]-large, w[2]-large, steps)
	}
}
