package table

import (
	"math"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/shard"
)

func countedSchema() Schema {
	o := optim.Config{Version: optim.CountingVersion, LearningRate: 0.1, WeightDecay: 0.01, TrustMax: 1}
	return Schema{Name: "counted", Columns: []Column{{Name: "linear", Width: 1, Optimizer: o},
		{Name: "embedding", Width: 5, Init: random.Init{Kind: random.Normal, Scale: 0.1}, Optimizer: o}}}
}

func TestCountedRowsAreTheSameOnAnyThreadsAndByTheOptimizerAlone(t *testing.T) {
	schema := countedSchema()
	wantHash, wantBefore := trainOnThreads(t, schema, 1)
	if hash, before := trainOnThreads(t, schema, 7); hash != wantHash || !slices.Equal(before, wantBefore) {
		t.Error("seven threads give other rows than one")
	}
	fast, plain := open(t, schema, 1), open(t, schema, 1)
	plain.counts = false
	keys := []shard.Key{3, 5, 9}
	for step := uint64(1); step <= 5; step++ {
		g := slices.Concat(gradient(6, 3, step), gradient(6, 5, step), gradient(6, 9, step))
		for _, table := range []*Table{fast, plain} {
			table.Expect(len(keys))
			table.UpdateRowsOn(1, nil, keys, []uint32{1, 4, uint32(step)}, g, optim.At(step))
		}
		if fast.Hash() != plain.Hash() {
			t.Fatalf("step %d: the rows differ from those that the optimizer gives one by one", step)
		}
	}
}

func TestATableThatIsCountedFirstOpensEveryPushedRow(t *testing.T) {
	schema := countedSchema()
	schema.MinCount, schema.CountedFirst, schema.Common = 5, true, []shard.Key{1}
	table := open(t, schema, 1)
	table.UpdateKeeping(1, nil, []shard.Key{7}, []uint32{1}, gradient(6, 7, 1), optim.At(1))
	scored := make([]float32, 2*6)
	table.GatherTrained(scored, []shard.Key{7, 8}, 1)
	if !table.Has(7) || table.WaitingValues() != 0 || scored[0] == 0 || math.IsNaN(float64(scored[0])) {
		t.Errorf("a pushed value has a row: %t, which reads %v; %d values wait", table.Has(7), scored[:6], table.WaitingValues())
	}
	if !math.IsNaN(float64(scored[6])) {
		t.Errorf("a value without a row is scored as %v, and not as absent", scored[6:])
	}
}
