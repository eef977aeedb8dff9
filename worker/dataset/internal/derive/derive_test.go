package derive

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
)

func TestANumberIsSharedBetweenItsEdges(t *testing.T) {
	p, err := New([]job.Field{{Name: "x", Edges: []float32{0, 4, 12}, EdgeWeight: 1}})
	if err != nil {
		t.Fatal(err)
	}
	trend := shard.NewHasher("x").Value()
	edge := shard.NewHasher("x").Mixed
	for x, want := range map[float32]block.Batch{
		-1: {Keys: []shard.Key{edge(0), trend}, Weights: []float32{1, -1}},
		4:  {Keys: []shard.Key{edge(1), trend}, Weights: []float32{1, 0}},
		6:  {Keys: []shard.Key{edge(1), edge(2), trend}, Weights: []float32{0.75, 0.25, 0.25}},
		99: {Keys: []shard.Key{edge(2), trend}, Weights: []float32{1, 1}},
	} {
		b := block.Batch{N: 1, Fields: 1, Keys: []shard.Key{trend}, Weights: []float32{x}, Offsets: []int32{0, 1}}
		p.Apply(&b)
		if !slices.Equal(b.Keys, want.Keys) || !slices.Equal(b.Weights, want.Weights) {
			t.Errorf("%v reads %v with the weights %v, want %v with %v", x, b.Keys, b.Weights, want.Keys, want.Weights)
		}
	}
}
