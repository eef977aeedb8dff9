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

func settlingTable(t *testing.T, s Settling) *Table {
	t.Helper()
	table, err := New(Schema{Settling: s, Columns: []Column{{Name: "w", Width: 1, Optimizer: optim.Config{Name: optim.SGD, LearningRate: 1}}}}, 1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

// moves returns how far a step of 1 takes a row.
func moves(table *Table, k shard.Key, step uint64) float64 {
	was, is := make([]float32, 1), make([]float32, 1)
	table.Gather(was, []shard.Key{k})
	table.Update(k, []float32{-1}, optim.At(step))
	table.Gather(is, []shard.Key{k})
	return math.Round(1000*float64(is[0]-was[0])) / 1000
}

func TestANewRowSettlesWithItsOwnUpdates(t *testing.T) {
	table := settlingTable(t, Settling{After: 4, Least: 0.2, Uncounted: 1e9, Batch: 10})
	want := map[uint64]float64{1: 1, 4: 1, 16: 0.5, 64: 0.25, 200: 0.2}
	for step := uint64(1); step <= 200; step++ {
		if got := moves(table, 1, step); want[step] != 0 && got != want[step] {
			t.Errorf("update %d moves the row by %v, want %v", step, got, want[step])
		}
	}
}

func TestAnOlderRowSettlesByHowFrequentItIs(t *testing.T) {
	const frequent, rare = 1, 2
	table := settlingTable(t, Settling{After: 4, Least: 0.1, Uncounted: 1240, Step: 100, Batch: 10})
	for _, k := range []shard.Key{frequent, rare} {
		table.InsertRow(k, func(row []float32) { table.InheritAge(row, nil, nil) })
		if got := moves(table, k, 101); got != 1 {
			t.Errorf("the first update moves row %d by %v", k, got)
		}
	}
	if got := moves(table, frequent, 102); got != 0.25 { // 2 updates, and 62 before
		t.Errorf("a row that every step reads moves by %v", got)
	}
	if got := moves(table, rare, 200); got != 1 {
		t.Errorf("a row that two of 100 steps read moves by %v", got)
	}
}

func TestAnOlderRowThatABatchReadsOftenIsSettledAtOnce(t *testing.T) {
	table := settlingTable(t, Settling{After: 4, Least: 0.1, Uncounted: 630, Batch: 10})
	keys := []shard.Key{1}
	table.InsertRow(keys[0], func(row []float32) { table.InheritAge(row, nil, nil) })
	table.UpdateRows(nil, keys, []uint32{5}, []float32{-1}, optim.At(1))
	got := make([]float32, 1)
	table.Gather(got, keys)
	if got[0] != 0.25 {
		t.Errorf("the first update moves the row by %v", got[0])
	}
}

func TestAWarmStartKeepsTheUpdatesOfSettlingRows(t *testing.T) {
	settling := Settling{After: 1, Least: 0.1, Uncounted: 1000, Batch: 10}
	first, next := settlingTable(t, settling), settlingTable(t, settling)
	for step := range uint64(3) {
		moves(first, 1, step+1)
	}
	if boosted := (Schema{Boost: 2, Columns: first.schema.Columns}); boosted.Continues(first.schema) {
		t.Error("a table that counts in another way takes the rows as they are")
	}
	next.TakeOver(first)
	if got := moves(next, 1, 4); got != 0.5 {
		t.Errorf("the fourth update moves the row by %v", got)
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
