package model

import (
	"math"
	"slices"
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
		h.Measure(&acc, h.Predict(nil, logits), labels, nil, nil)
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

func TestAFewRecordsChangeNoInheritedCalibration(t *testing.T) {
	h, err := NewHead([]Task{
		Task{Name: "outcome", Type: Multiclass, Classes: []string{"a", "b", "c"}}.WithDefaults(),
		Task{Name: "minutes", Type: Regression, Mean: 1, Deviation: 2}.WithDefaults(),
	})
	if err != nil {
		t.Fatal(err)
	}
	// Each record has an unlikely class, and far more minutes than predicted.
	logits, labels := slices.Repeat([]float32{2, 0, 0, 0}, 4), slices.Repeat([]float32{1, 9}, 4)
	for _, inherited := range []bool{false, true} {
		var acc eval.Accumulator
		h.Measure(&acc, h.Predict(nil, logits), labels, nil, nil)
		c := new(eval.Collector)
		c.Add(0, &acc)
		r, err := h.Result(c)
		if err != nil {
			t.Fatal(err)
		}
		if inherited {
			c.TrustSlope()
			c.KeepMean()
		}
		tasks := h.Calibrated(c, r)
		if (tasks[0].Slope == 1) != inherited || (tasks[1].Offset == 0) != inherited {
			t.Errorf("inherited %t: the classes get the slope %v, and the minutes the offset %v", inherited, tasks[0].Slope, tasks[1].Offset)
		}
	}
}

func TestASkewedAmountHasFewTellingSamples(t *testing.T) {
	h, err := NewHead([]Task{
		Task{Name: "spend", Type: Regression, Loss: Tweedie, Power: 1.5, Mean: 2, Deviation: 8}.WithDefaults(),
		Task{Name: "change", Type: Regression, Deviation: 8}.WithDefaults(),
	})
	if err != nil {
		t.Fatal(err)
	}
	if spend, change := h.TellingSamples(0, 160), h.TellingSamples(1, 160); spend != 10 || change != 160 {
		t.Errorf("of 160 records, %d and %d count", spend, change)
	}
}
