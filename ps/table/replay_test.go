package table

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/shard"
)

func lazyTable(t *testing.T) *Table {
	tab, err := New(Schema{ID: 1, Name: "t", Columns: []Column{{
		Name: "w", Width: 4, Init: random.Init{Kind: random.Normal, Scale: .1}, Optimizer: optim.Config{Name: optim.Adam, LearningRate: 0.01, WeightDecay: 0.1, EveryRow: true},
	}}}, 7)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(tab.Close)
	return tab
}

// A reader sees the bits of a row that was updated with a zero gradient at every step, and leaves the table as it is.
func TestReplayingHasTheBitsOfUpdatesAtEveryStep(t *testing.T) {
	const steps = 300
	lazy := lazyTable(t)
	eager := lazyTable(t)
	keys := []shard.Key{3, 5, 8}
	for _, tab := range []*Table{lazy, eager} {
		tab.Update(keys[0], []float32{1, -2, 3, 0.5}, optim.At(1))
	}
	for step := uint64(2); step <= steps; step++ {
		for _, k := range keys {
			eager.Update(k, make([]float32, 4), optim.Step{T: step, Rate: 1, Count: 1})
		}
	}
	before := lazy.Hash()
	got := make([]float32, len(keys)*4)
	lazy.GatherAt(got, keys, steps)
	want := make([]float32, len(keys)*4)
	eager.Gather(want, keys)
	if !slices.Equal(got, want) {
		t.Errorf("read %v, want %v", got, want)
	}
	if lazy.Hash() != before {
		t.Error("reading changed the table")
	}
}

func TestSweepFindsRowsThatHaveMoved(t *testing.T) {
	tab := lazyTable(t)
	for step := uint64(1); step < 3*sweepEvery; step++ {
		for k := range shard.Key(3) {
			tab.Update(3*shard.Key(step)+k, []float32{1, 2, 3, 4}, optim.At(step))
			tab.drop(shard.Key(random.Word(step, uint64(k)) % (3 * step)))
		}
		tab.Sweep(step, step)
		for n := range uint32(tab.rows) {
			k := *tab.key(n)
			want := uint64(k)/3 == step || (spread(k)^step)%sweepEvery == 0
			if got := tab.last(tab.floats(tab.at(n))) == step; got != want {
				t.Fatalf("step %d: key %d is up to date: %v, want %v", step, k, got, want)
			}
		}
	}
}
