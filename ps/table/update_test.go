package table

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

func TestThreadsUpdateATableAlike(t *testing.T) {
	for name, schema := range map[string]Schema{
		"plain":   {},
		"waiting": {MinCount: 3, ExpireSteps: 100, Boost: 2, Frequent: 2},
		"packed":  {State: "bf16", Uses: true},
	} {
		t.Run(name, func(t *testing.T) {
			schema.Name = name
			adam := optim.Config{Name: optim.Adam, Version: 2, LearningRate: 0.1, WeightDecay: 0.01, EveryRow: true}
			schema.Columns = []Column{{Name: "embedding", Width: 5, Init: random.Init{Kind: random.Normal, Scale: 0.1}, Optimizer: adam}}
			wantHash, wantBefore := trainOnThreads(t, schema, 1)
			for _, threads := range []int{2, 7} {
				hash, before := trainOnThreads(t, schema, threads)
				if hash != wantHash || !slices.Equal(before, wantBefore) {
					t.Errorf("%d threads give other rows than one", threads)
				}
			}
		})
	}
}

// trainOnThreads returns the hash of a table after some steps, and the bits of the rows as every second step has found them.
func trainOnThreads(t *testing.T, schema Schema, threads int) (hash [2]uint64, found []byte) {
	table, err := New(schema, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	r := rand.New(rand.NewPCG(1, 2))
	for step := uint64(1); step <= 8; step++ {
		var keys []shard.Key
		var counts []uint32
		var g, before []float32
		for k := shard.Key(1); k < 1000; k += shard.Key(1 + r.IntN(4)) {
			keys = append(keys, k)
			counts = append(counts, 1+r.Uint32N(3))
			for range table.Width() {
				g = append(g, r.Float32()-0.5)
			}
		}
		if !table.divisible(keys) || table.divisible([]shard.Key{4, 4}) {
			t.Fatal("threads must take exactly the keys that ascend")
		}
		if step%2 == 0 {
			before = make([]float32, len(keys)*table.RowBefore())
		}
		table.UpdateRowsOn(threads, before, keys, counts, g, optim.At(step))
		found = append(found, wire.Bytes(before)...)
	}
	return table.Hash(), found
}

// UpdateRows counts one key after the other, and is the reference here. The sketch is so small that its lines fade.
func TestSiftedValuesGetTheirRowsAsSingleOnesDo(t *testing.T) {
	adam := optim.Config{Name: optim.Adam, Version: 2, LearningRate: 0.1, WeightDecay: 0.01, EveryRow: true}
	replayed := adam
	replayed.Version = 1
	for name, schema := range map[string]Schema{
		"exact":    {MinCount: 4, ExpireSteps: 100, Uses: true, Columns: []Column{{Optimizer: adam}}},
		"sketch":   {MinCount: 4, Sketch: 2, Columns: []Column{{Optimizer: adam}}},
		"replayed": {MinCount: 2, Sketch: 2, Columns: []Column{{Optimizer: replayed}}},
	} {
		t.Run(name, func(t *testing.T) {
			schema.Name = name
			schema.Common = []shard.Key{7 << 42}
			schema.Columns[0].Name = "embedding"
			schema.Columns[0].Width = 3
			var tables [2]*Table
			for i := range tables {
				table, err := New(schema, 1)
				if err != nil {
					t.Fatal(err)
				}
				defer table.Close()
				tables[i] = table
			}
			r := rand.New(rand.NewPCG(3, 4))
			for _, table := range tables {
				table.UpdateKeeping(1, func(kept []shard.Key) []float32 {
					return make([]float32, len(kept)*table.RowBefore())
				}, schema.Common, []uint32{1}, []float32{1, 2, 3}, optim.At(1))
				if !table.Has(schema.Common[0]) {
					t.Error("the common key has to wait for its row like any other")
				}
			}
			for step := uint64(2); step <= 13; step++ {
				updateBothWays(t, tables[0], tables[1], r, step)
			}
			if rows := tables[1].Rows(); rows < 100 || rows > 7000 {
				t.Errorf("%d of 8,000 values have a row, so the test shows little", rows)
			}
		})
	}
}

func updateBothWays(t *testing.T, single, sifted *Table, r *rand.Rand, step uint64) {
	var keys []shard.Key
	var counts []uint32
	var g []float32
	for n := 1; n < 8000; n += 1 + r.IntN(12) {
		keys = append(keys, shard.Key(n)<<42)
		counts = append(counts, r.Uint32N(3))
		g = append(g, r.Float32(), r.Float32(), r.Float32())
	}
	size := single.RowBefore()
	all := make([]float32, len(keys)*size)
	single.UpdateRows(all, keys, counts, g, optim.At(step))
	var wantKeys, gotKeys []shard.Key
	var want, got []float32
	for i, k := range keys {
		if single.Has(k) {
			wantKeys = append(wantKeys, k)
			want = append(want, all[i*size:][:size]...)
		}
	}
	sifted.UpdateKeeping(2, func(kept []shard.Key) []float32 {
		gotKeys = slices.Clone(kept)
		got = make([]float32, len(kept)*size)
		return got
	}, keys, counts, g, optim.At(step))
	if sifted.Hash() != single.Hash() || !slices.Equal(gotKeys, wantKeys) || !slices.Equal(wire.Bytes(got), wire.Bytes(want)) {
		t.Fatalf("step %d: the rows, the counts or what was kept differ", step)
	}
}
