package network

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// computedRows follow from their table and key.
type computedRows struct{}

func (computedRows) gather(table int, dst []float32, keys []shard.Key) {
	for i := range dst {
		width := len(dst) / len(keys)
		dst[i] = float32((int(keys[i/width]%997)+table)*(i%width+1)%101) / 2000
	}
}

func (c computedRows) Pull(_ context.Context, _ uint64, rows []client.Rows, _ [][]float32) error {
	for _, r := range rows {
		c.gather(int(r.Table), r.Values, r.Keys)
	}
	return nil
}

func TestCachedRowsGiveTheSameScoresInBoundedMemory(t *testing.T) {
	j, err := job.Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: cached}, spec: {defaults: none, 
data: {format: csv, train: [a.csv], fields: [{name: a}, {name: b}, {name: c}, {name: d, unused: true}, {name: e, statistic: target}]},
embedding: {tables: per_field, fields: [{name: b, method: hash, buckets: 50, width: 3}, {name: c, method: none}]}, model: {name: fm}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	var scorers [2]*Scorer
	for i := range scorers {
		if scorers[i], err = NewScorer(j, computedRows{}, [][]float32{{0.1}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	cached, r := scorers[1], rand.New(rand.NewPCG(1, 2))
	cached.CacheRows(computedRows{}.gather)
	for batch := range 200 {
		b := dataset.Batch{N: 1 + r.IntN(1000), Fields: 5, Offsets: []int32{0}}
		for range b.N * b.Fields {
			for range r.IntN(3) {
				b.Keys, b.Weights = append(b.Keys, shard.Key(r.Int64N(1<<r.IntN(40)))), append(b.Weights, min(1, 2*r.Float32()))
			}
			b.Offsets = append(b.Offsets, int32(len(b.Keys)))
		}
		var scores [2][]float32
		for i, s := range scorers {
			if scores[i], err = s.Score(t.Context(), &request.Records{Batch: b}); err != nil {
				t.Fatal(err)
			}
		}
		if bytes := cached.rows.bytes(); !slices.Equal(scores[0], scores[1]) || bytes > 2*rowCacheBytes {
			t.Fatalf("batch %d: the scores differ, or the cache has grown to %d bytes", batch, bytes)
		}
	}
}
