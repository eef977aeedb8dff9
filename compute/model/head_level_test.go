package model

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
)

func TestEveryTaskReachesItsLevel(t *testing.T) {
	tasks := []Task{
		Task{Name: "click", Slope: 0.8, Offset: 0.3}.WithDefaults(),
		Task{Name: "buy", Given: "click"}.WithDefaults(),
		Task{Name: "minutes", Type: Regression, Mean: 1, Deviation: 2, Slope: 1, Offset: 0.5}.WithDefaults(),
	}
	measure := func(tasks []Task) (*Head, *eval.Collector, eval.Result) {
		h, err := NewHead(tasks)
		if err != nil {
			t.Fatal(err)
		}
		var logits, labels []float32
		for i := range 600 {
			logits = append(logits, float32(i%7-3)/3, float32(i%5-2)/2, float32(i%3))
			labels = append(labels, float32(i%2), float32(i%2*(i%3%2)), float32(i%4))
		}
		var acc eval.Accumulator
		h.Measure(&acc, h.Predict(nil, logits), labels, nil)
		c := new(eval.Collector)
		c.Add(0, &acc)
		r, err := h.Result(c)
		if err != nil {
			t.Fatal(err)
		}
		return h, c, r
	}
	h, c, r := measure(tasks)
	c.KeepSlope()
	means := []float64{0.3, math.NaN(), 2.5, 0.2} // the purchases follow from the click and the purchase given a click
	_, _, r = measure(h.Levelled(c, r, means))
	for k, want := range means {
		if got := r.Parts[k].MeanScore; math.Abs(got-want) > 0.002 {
			t.Errorf("%s has the mean prediction %.4f, want %v", r.Parts[k].Task, got, want)
		}
	}
}
