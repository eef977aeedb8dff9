package embedding

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/shard"
)

// With every method, the events add up to the pooled field, and so give their rows the same gradients.
func TestEventsAreThePooledValuesOneByOne(t *testing.T) {
	const dim = 4
	net, err := model.Build(model.Spec{Name: model.Custom, EmbeddingDim: dim, Blocks: []model.Block{{Name: "all", Type: "embedding"}, {Name: "events", Type: "history"},
		{Name: "pool", Type: "pool", Inputs: []string{"events"}}, {Name: "logit", Type: "linear", Inputs: []string{"all", "pool"}}}},
		model.Signature{Fields: []model.Port{{Name: "a", Sequence: "h"}, {Name: "b", Sequence: "h"}}})
	if err != nil {
		t.Fatal(err)
	}
	fields := []FieldName{{Name: "a", Sequence: true}, {Name: "b", Sequence: true}}
	// Two events, the same as before, none, and one.
	read := Samples{N: 4, Keys: []shard.Key{1, 2, 3, 3, 9, 9, 2, 4}, Weights: []float32{1, 1, 1, 1, 0, 0, 1, 1}, Offsets: []int32{0, 2, 4, 4, 4, 5, 6, 7, 8}}
	for _, spec := range []Spec{{}, {Tables: PerField}, {Method: Hash, Buckets: 3, Width: 2}, {Method: QR, Buckets: 3, Remainders: 2}, {Method: Unified, Buckets: 5, ChunkWidth: 2},
		{Fields: []Field{{Name: "a", Method: None}, {Name: "b", Width: 2, Dims: []int{1, 3}}}}} {
		p, err := New(spec.WithDefaults(), net.Columns(), fields)
		if err != nil {
			t.Fatal(err)
		}
		p.SetSequences(fields, net)
		var s Samples
		p.Expand(&s, read)
		tables := make([]TableRows, len(p.Tables))
		for i, keys := range p.Keys(nil, s) {
			for _, k := range keys {
				tables[i].Index = append(tables[i].Index, int32(k%7))
			}
			for v := range 7 * p.Tables[i].Width {
				tables[i].Values, tables[i].Grads = append(tables[i].Values, float32(v+1)), append(tables[i].Grads, 0)
			}
		}
		x, sums := p.Room(nil, s), make([]float32, s.N*2*dim)
		p.Gather(x, s, tables)
		p.EachEvent(x, s, func(sample, field int, v []float32) {
			at := (2*sample + field) * dim
			kernel.Add(sums[at:at+dim], v)
			copy(v, x[0][at:])
			kernel.Scale(-1, v) // as a gradient, it cancels that of the pooled field
		})
		if !slices.Equal(s.Spans[0], model.Spans{0, 2, 4, 4, 5}) || !slices.Equal(sums, x[0]) || kernel.Sum(sums) == 0 {
			t.Errorf("%+v: events %v add up to %v, want %v", spec, s.Spans, sums, x[0])
		}
		p.Scatter(tables, s, x)
		for _, rows := range tables {
			if kernel.SumSquares(rows.Grads) != 0 {
				t.Errorf("%+v: the gradients differ by %v", spec, rows.Grads)
			}
		}
	}
}
