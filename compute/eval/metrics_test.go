package eval

import (
	"iter"
	"slices"
	"testing"
)

func TestMetricOfTheListIsComputed(t *testing.T) {
	before := metrics
	t.Cleanup(func() { metrics = before })
	metrics = append(slices.Clone(metrics), Metric{Name: "size", of: func(pairs iter.Seq[pair]) float64 { return float64(len(slices.Collect(pairs))) }})
	a := &Accumulator{}
	a.Add([]float32{0.1, 0.9, 0.5}, []float32{0, 1, 1}, nil)
	if got := Merge([]*Accumulator{a}).Values; got["size"] != 3 {
		t.Errorf("values %v, want a size of 3", got)
	}
	if m, ok := MetricNamed("size"); !ok || m.Name != "size" {
		t.Errorf("found %+v, %t", m, ok)
	}
}
