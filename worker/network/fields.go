package network

import (
	"math"
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
)

// FieldMeasures tell how the embeddings of all fields do at a step. They are for people: nothing
// of them reaches the model.
type FieldMeasures struct {
	Step uint64
	// Norms are the mean norms of the embeddings that samples read, Gradients the root mean squares
	// of the gradients of the samples' losses by them.
	Norms, Gradients []float32
}

const (
	// measureEvery is how many steps lie between two measures, but for the first ones.
	measureEvery = 64
	// measuredSamples bounds what a measure costs.
	measuredSamples = 1024
)

// fieldMeasure is a measure under way.
type fieldMeasure struct {
	step             uint64
	samples          int
	norms, gradients []float64 // sums
}

// measureFields takes in the samples whose gradients have just been computed, if the step is to be
// measured. Lane 0 stands for all.
func (net *Network) measureFields(s *Slot, input, dInput [][]float32) {
	if at := s.Step - net.cfg.Start; net.cfg.Fields == nil || s.Lane != 0 || at%measureEvery != 0 && bits.OnesCount64(at) != 1 {
		return
	}
	m, most := &net.measure, min(s.Data.N, measuredSamples)
	if m.step != s.Step {
		*m = fieldMeasure{step: s.Step, norms: make([]float64, s.Data.Fields), gradients: make([]float64, s.Data.Fields)}
	}
	if m.samples >= most {
		return
	}
	column := max(0, slices.IndexFunc(net.columns, func(c model.Column) bool { return c.Name == model.Embedding }))
	values, gradients, width := input[column], dInput[column], net.columns[column].Width
	n := min(len(values)/(s.Data.Fields*width), most-m.samples)
	for i := range n * s.Data.Fields {
		m.norms[i%s.Data.Fields] += math.Sqrt(float64(kernel.SumSquares(values[i*width : (i+1)*width])))
		m.gradients[i%s.Data.Fields] += float64(kernel.SumSquares(gradients[i*width : (i+1)*width]))
	}
	if s.statistics.events.Spans != nil {
		m.addEvents(net, s, n)
	}
	if m.samples += n; m.samples == most {
		net.cfg.Fields(m.result(float64(s.BatchSize)))
	}
}

// addEvents measures the fields that histories read by their events, as sums over n samples.
func (m *fieldMeasure) addEvents(net *Network, s *Slot, n int) {
	events, norms := make([]float64, len(m.norms)), make([]float64, len(m.norms))
	net.Plan.EachEvent(net.input, s.samples(), func(_, field int, v []float32) {
		events[field], norms[field] = events[field]+1, norms[field]+math.Sqrt(float64(kernel.SumSquares(v)))
		m.norms[field] = norms[field] * float64(n) / events[field]
	})
	net.Plan.EachEvent(net.dInput, s.samples(), func(sample, field int, v []float32) {
		if sample < n {
			m.gradients[field] += float64(kernel.SumSquares(v))
		}
	})
}

// result are the means; gradients are those of the mean loss of so many samples.
func (m *fieldMeasure) result(batch float64) FieldMeasures {
	r := FieldMeasures{Step: m.step, Norms: make([]float32, len(m.norms)), Gradients: make([]float32, len(m.norms))}
	for f := range m.norms {
		r.Norms[f] = float32(m.norms[f] / float64(m.samples))
		r.Gradients[f] = float32(batch * math.Sqrt(m.gradients[f]/float64(m.samples)))
	}
	return r
}
