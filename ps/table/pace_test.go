package table

import (
	"math"
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/shard"
)

func oneWeight(t *testing.T, boost float32, init random.Init, o optim.Config) *Table {
	t.Helper()
	table, err := New(Schema{Boost: boost, Frequent: 10, Columns: []Column{{Name: "w", Width: 1, Init: init, Optimizer: o}}}, 1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

func TestOnlyNewRowsAreBoosted(t *testing.T) {
	const fresh, inherited = 1, 2
	table := oneWeight(t, 3, random.Init{}, optim.Config{Name: optim.SGD, LearningRate: 1})
	table.InsertRow(inherited, func(row []float32) { table.InheritAge(row, nil, nil) })
	for step := uint64(1); step <= 20; step++ {
		table.UpdateRows(nil, []shard.Key{fresh, inherited}, nil, []float32{-1, -1}, optim.At(step))
	}
	got := make([]float32, 2)
	if table.Gather(got, []shard.Key{fresh, inherited}); got[0] != 1+15*3+4 || got[1] != 20 {
		t.Errorf("20 steps of 1 move a new row to %v and an inherited one to %v", got[0], got[1])
	}
}

func TestUpdatesOfFrequentRowsAreScaledDown(t *testing.T) {
	table := oneWeight(t, 0, random.Init{}, optim.Config{Name: optim.SGD, LearningRate: 1})
	keys, got := []shard.Key{1, 2}, make([]float32, 2)
	table.UpdateRows(nil, keys, []uint32{10, 40}, []float32{-1, -1}, optim.At(1))
	if table.Gather(got, keys); got[0] != 1 || got[1] != 0.25 {
		t.Errorf("a step of 1 moves rows with 10 and 40 occurrences to %v", got)
	}
}

func TestWhatIsFrequentFollowsAGrowingBatch(t *testing.T) {
	table := oneWeight(t, 0, random.Init{}, optim.Config{Name: optim.SGD, LearningRate: 1})
	table.schema.Growth = optim.Growth{Doublings: 2, Steps: 1}
	keys, got := []shard.Key{1}, make([]float32, 1)
	for i, count := range []uint32{10, 10, 20, 40, 40} {
		table.UpdateRows(nil, keys, []uint32{count}, []float32{-1}, optim.At(uint64(i+1)))
		if table.Gather(got, keys); got[0] != float32(i+1)/4 {
			t.Fatalf("after %d steps, a row with a constant share of the batch is at %v", i+1, got[0])
		}
	}
}

func TestKeysWithoutARowScoreAsZeros(t *testing.T) {
	for _, everyRow := range []bool{false, true} {
		table := oneWeight(t, 0, random.Init{Kind: random.Constant, Scale: 5}, optim.Config{Name: optim.SGD, LearningRate: 1, EveryRow: everyRow})
		table.Update(1, []float32{1}, optim.At(1))
		got := make([]float32, 2)
		if table.GatherTrained(got, []shard.Key{1, 2}, 1); got[0] != 4 || got[1] != 0 || !math.Signbit(float64(got[1])) {
			t.Errorf("every_row %v: a trained and an unknown key read as %v", everyRow, got)
		}
	}
}

func TestFrequentRowsCanBeAveraged(t *testing.T) {
	table := oneWeight(t, 0, random.Init{}, optim.Config{Name: optim.SGD, LearningRate: 1, EveryRow: true, AverageSteps: 20})
	keys, got := []shard.Key{1, 2}, make([]float32, 2)
	for step := uint64(1); step <= 61; step++ {
		table.UpdateRows(nil, keys, []uint32{10, 40}, []float32{-1, -1}, optim.At(step))
		if table.GatherAt(got, keys, step); got[0] != 4*got[1] || step%20 != 0 && got[0] != float32(step) {
			t.Fatalf("step %d: rows with 10 and 40 occurrences are at %v", step, got)
		}
	}
}
