package network

import (
	"fmt"
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// thresholdSlot is a slot of two fields with tables of their own, whose rows have a
// first-order weight, three of an embedding, and what the thresholds need.
func thresholdSlot(t *testing.T, spec *job.Pruning) (*thresholds, *Slot) {
	t.Helper()
	columns := []model.Column{{Name: model.Linear, Width: 1}, {Name: model.Embedding, Width: 3}}
	plan, err := embedding.New(embedding.Spec{Tables: embedding.PerField}.WithDefaults(), columns, []embedding.FieldName{{Name: "a"}, {Name: "b"}})
	if err != nil {
		t.Fatal(err)
	}
	for i := range plan.Tables {
		if n := spec.Own(3); n > 0 {
			plan.Tables[i].Extend(model.Column{Name: job.ThresholdColumn, Width: n})
		}
	}
	tr := &Network{Plan: plan, columns: columns}
	h := newThresholds(spec, tr, &super{dim: 3, off: 1})
	s := &Slot{Data: dataset.Batch{N: 2, Fields: 2, Keys: []shard.Key{1, 2, 3, 4, 3}, Offsets: []int32{0, 1, 2, 3, 5}}}
	tr.Find(s)
	for _, n := range tr.sizes {
		s.Dense, s.DDense = append(s.Dense, make([]float32, n)), append(s.DDense, make([]float32, n))
		for i := range n {
			s.Dense[0][i] = -1.5 + 0.4*float32(i)
		}
	}
	at := 0
	for i := range s.tables {
		r := &s.tables[i]
		for u := range r.unique.Keys {
			for c := range r.width {
				at++
				v := 0.2 * float32(at*7%11-5) // embeddings, some of each sign and of zero
				if c >= 4 {
					v -= 1
				}
				r.values[u*r.width+c] = v
			}
		}
	}
	return h, s
}

// softLoss is what the model sees of the rows, computed anew, times numbers; left counts
// the weights that are not zero.
func softLoss(per string, s *Slot) (sum float64, left int) {
	for i := range s.tables {
		r := &s.tables[i]
		for u := range r.unique.Keys {
			row := r.values[u*r.width : (u+1)*r.width]
			for k := range 3 {
				logit := map[string]func() float32{
					job.PerField:     func() float32 { return s.Dense[0][i] },
					job.PerDimension: func() float32 { return s.Dense[0][3*i+k] },
					job.PerFeature:   func() float32 { return row[4] },
					job.PerValue:     func() float32 { return row[4+k] },
				}[per]()
				v, t := float64(row[1+k]), 1/(1+math.Exp(-float64(logit)))
				if x := math.Copysign(max(math.Abs(v)-t, 0), v); x != 0 {
					sum += x * upstream(u*r.width+1+k)
					left++
				}
			}
		}
	}
	return sum, left
}

func upstream(at int) float64 { return float64(at%5) - 1.5 }

// The gradients of soft thresholds of all granularities, and of the weights under them,
// are the numeric ones of the formula.
func TestSoftThresholdsOfEveryGranularity(t *testing.T) {
	t.Parallel()
	for per, sizes := range map[string][2]int{job.PerField: {2, 0}, job.PerDimension: {6, 0}, job.PerFeature: {0, 1}, job.PerValue: {0, 3}} {
		h, s := thresholdSlot(t, &job.Pruning{Kind: job.Soft, Per: per})
		if got := s.tables[0].width - 4; got != sizes[1] || sizes[0] > 0 && len(s.Dense[0]) != sizes[0] {
			t.Fatalf("per %s: rows have %d more weights, tensors %v", per, got, s.Dense)
		}
		h.open(s, nil, true)
		new(Network).clearGradients(s)
		forward := 0.0
		for i := range s.tables {
			r := &s.tables[i]
			for u := range r.unique.Keys {
				for at := u*r.width + 1; at < u*r.width+4; at++ {
					r.grads[at] = float32(upstream(at))
					forward += float64(r.seen[at]) * upstream(at)
				}
			}
		}
		want, left := softLoss(per, s)
		if math.Abs(forward-want) > 1e-5 || left < 3 || left > 13 /* of 15 */ {
			t.Errorf("per %s: what is seen gives %v, want %v; %d weights are left", per, forward, want, left)
		}
		h.gradient(s, nil)
		check := func(what string, values, got []float32) {
			for i, v := range values {
				const step = 1e-3
				values[i] = v + step
				up, _ := softLoss(per, s)
				values[i] = v - step
				down, _ := softLoss(per, s)
				values[i] = v
				if want := (up - down) / (2 * step); math.Abs(float64(got[i])-want) > 2e-3 {
					t.Errorf("per %s: gradient %v of %s %d, want %v", per, got[i], what, i, want)
				}
			}
		}
		for i := range s.Dense {
			check("the tensor", s.Dense[i], s.DDense[i])
		}
		for i := range s.tables {
			check(fmt.Sprintf("table %d", i), s.tables[i].values, s.tables[i].grads)
		}
	}
}
