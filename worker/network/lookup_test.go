package network

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// The even keys have rows. The third field has no table, so the model cannot tell.
func TestALookupFindsTheValuesWithoutARow(t *testing.T) {
	m := &Unknown{
		fields: []job.Field{{Name: "user"}, {Name: "tags"}, {Name: "unused"}},
		plan:   &embedding.Plan{Tables: []embedding.Table{{}}, Fields: [][]embedding.Part{{{Table: 0}}, {{Table: 0}}, nil}},
		of:     make([]int64, 3), lack: make([]int64, 3),
		has: func(_ int, keys []shard.Key) (has []bool, _ error) {
			for _, k := range keys {
				has = append(has, k%2 == 0)
			}
			return has, nil
		},
	}
	r := rand.New(rand.NewPCG(1, 2))
	of, lack := make([]int64, 3), make([]int64, 3)
	l := new(Lookup)
	for round := range 20 {
		b := dataset.Batch{N: 1 + r.IntN(200), Fields: 3, Offsets: []int32{0}}
		for entry := range b.N * b.Fields {
			field := entry % b.Fields
			for range 1 + r.IntN(1+2*field) {
				k := shard.Key(r.IntN(50) << (round % 2)) // every other batch has only known keys
				b.Keys, b.Weights = append(b.Keys, k), append(b.Weights, 1)
				if field < 2 {
					of[field]++
					lack[field] += int64(k % 2)
				}
			}
			b.Offsets = append(b.Offsets, int32(len(b.Keys)))
		}
		if err := m.Look(&b, l); err != nil {
			t.Fatal(err)
		}
		m.Count(l)
		for entry := range b.N * b.Fields {
			record, field := entry/b.Fields, entry%b.Fields
			k := b.Values(record, field)[0]
			one, values := len(b.Values(record, field)) == 1, l.Values(&b, field)
			if at := values.Only[record]; one != (at >= 0) || one && values.Keys[at] != k {
				t.Fatalf("batch %d, record %d, field %d: the values are %v, and the place is %d", round, record, field, b.Values(record, field), at)
			}
			if want := field < 2 && k%2 == 1; l.Lacks(field, record) != (one && want) || l.fields[field].lacks(k) != want {
				t.Fatalf("batch %d, record %d, field %d: key %d lacks a row: want %t", round, record, field, k, want)
			}
		}
	}
	if !slices.Equal(m.of, of) || !slices.Equal(m.lack, lack) {
		t.Errorf("%v of %v values lack a row, want %v of %v", m.lack, m.of, lack, of)
	}
}
