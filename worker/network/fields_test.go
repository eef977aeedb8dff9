package network

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Of a lane that is computed in pieces, the measure is that of all its samples; most steps have none.
func TestFieldsAreMeasuredAtSomeSteps(t *testing.T) {
	t.Parallel()
	var told []FieldMeasures
	tr := &Network{cfg: Config{Start: 100, Fields: func(m FieldMeasures) { told = append(told, m) }}, columns: []model.Column{{Name: "linear", Width: 1}, {Name: model.Embedding, Width: 2}}}
	for step := uint64(101); step <= 104; step++ {
		for lane := range 2 {
			s := &Slot{Step: step, Lane: lane, BatchSize: 8, Data: dataset.Batch{N: 2, Fields: 2}}
			for _, piece := range []float32{0, 1} {
				tr.input = [][]float32{nil, {3, 4, 0, piece}}
				tr.dInput = [][]float32{nil, {0, 0.5, 0, 0}}
				tr.measureFields(s, tr.input, tr.dInput)
			}
		}
	}
	measure := func(step uint64) FieldMeasures {
		return FieldMeasures{Step: step, Norms: []float32{5, 0.5}, Gradients: []float32{4, 0}}
	}
	if diff := cmp.Diff([]FieldMeasures{measure(101), measure(102), measure(104)}, told); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// BenchmarkMeasureFields is what a measured step costs: one in 64.
func BenchmarkMeasureFields(b *testing.B) {
	const samples, fields, width = 2048, 39, 16
	tr := &Network{cfg: Config{Fields: func(FieldMeasures) {}}, columns: []model.Column{{Name: model.Embedding, Width: width}},
		input: [][]float32{make([]float32, samples*fields*width)}, dInput: [][]float32{make([]float32, samples*fields*width)}}
	s := &Slot{BatchSize: samples, Data: dataset.Batch{N: samples, Fields: fields}}
	for b.Loop() {
		s.Step += measureEvery
		tr.measureFields(s, tr.input, tr.dInput)
	}
}
