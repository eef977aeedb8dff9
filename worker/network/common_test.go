package network

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Values without a row read the common row of their field, whose gradient is that of all of them; what
// is pushed of their own keys are counts.
func TestCommonRowStandsInForValuesWithoutOne(t *testing.T) {
	t.Parallel()
	for _, tables := range []string{embedding.Shared, embedding.PerField} {
		columns := []model.Column{{Name: model.Linear, Width: 1}, {Name: model.Embedding, Width: 3}}
		spec := embedding.Spec{Tables: tables, MinCount: 2}.WithDefaults()
		plan, err := embedding.New(spec, columns, []embedding.FieldName{{Name: "a"}, {Name: "b"}})
		if err != nil {
			t.Fatal(err)
		}
		tr := &Network{Plan: plan, plain: plan.Plain(), columns: columns, input: make([][]float32, 2), dInput: make([][]float32, 2)}
		// Field a has the values 1, 2 and 2, 3; b has 4, 5, 4. Rows of 2 and 4 are missing.
		s := &Slot{Data: dataset.Batch{N: 3, Fields: 2, Keys: []shard.Key{1, 4, 2, 2, 5, 3, 4}, Weights: []float32{1, 1, 2, 1, 1, 1, 3}, Offsets: []int32{0, 1, 2, 4, 5, 6, 7}}}
		tr.Find(s)
		for i := range s.tables {
			r := &s.tables[i]
			for u, k := range r.unique.Keys {
				for c := range r.width {
					r.values[u*r.width+c] = float32(k%7)/8 + float32(c)/4
				}
				if k == 2 || k == 4 {
					r.values[u*r.width] = float32(math.NaN())
				}
			}
		}
		tr.readCommon(s)
		loss := func() (sum float64) {
			tr.gather(s, true)
			for c := range tr.input {
				for i, v := range tr.input[c] {
					sum += float64(v) * float64(1+i+c) / 4
				}
			}
			return sum
		}
		if l := loss(); l != l {
			t.Fatalf("%s: the model reads what is not there", tables)
		}
		for c := range tr.input {
			tr.dInput[c] = make([]float32, len(tr.input[c]))
			for i := range tr.dInput[c] {
				tr.dInput[c][i] = float32(1+i+c) / 4
			}
		}
		tr.clearGradients(s)
		tr.scatter(s)
		common := map[shard.Key]uint32{shard.NewHasher("a").Common(): 2, shard.NewHasher("b").Common(): 2}
		for i := range s.tables {
			r := &s.tables[i]
			for u, k := range r.unique.Keys {
				if n, ok := common[k]; ok && r.unique.Counts[u] != n || k == 2 && r.unique.Counts[u] != 2 {
					t.Errorf("%s: key %#x counts %d", tables, uint64(k), r.unique.Counts[u])
				}
				for at := u * r.width; at < (u+1)*r.width; at++ {
					want := 0.0
					if v := r.values[at]; k != 2 && k != 4 {
						r.values[at] = v + .5
						up := loss()
						r.values[at] = v - .5
						want = up - loss()
						r.values[at] = v
					}
					if math.Abs(want-float64(r.grads[at])) > 1e-4 {
						t.Errorf("%s: key %#x has the gradient %v, differences say %v", tables, uint64(k), r.grads[at], want)
					}
				}
			}
		}
	}
}
