package table

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/shard"
)

func stateSchema(state string, o optim.Config) Schema {
	one := random.Init{Kind: random.Constant, Scale: 1}
	return Schema{Name: "rows", State: state, Uses: true, Columns: []Column{{Name: "linear", Width: 1, Init: one, Optimizer: o}, {Name: "embedding", Width: 16, Init: one, Optimizer: o}}}
}

func TestPackedRowsAreNearAndStayAsTheyAre(t *testing.T) {
	for state, words := range map[string]int{BF16: 18, Int8: 11} {
		tab := open(t, stateSchema(state, optim.Config{Name: optim.Adam, RowWise: true}), 1)
		if tab.RowFloats() != words+usesWords {
			t.Errorf("a row of %s has %d words, want %d", state, tab.RowFloats(), words+usesWords)
		}
		rapid.Check(t, func(t *rapid.T) {
			most := rapid.Float32Range(1e-20, 1e30).Draw(t, "most")
			row := rapid.SliceOfN(rapid.Float32Range(-most, most), tab.wholeFloats, tab.wholeFloats).Draw(t, "row")
			stored := make([]float32, tab.RowFloats())
			tab.pack(stored, row, rapid.Uint64().Draw(t, "stream"))
			got := tab.Whole(stored)
			for i, x := range row {
				if math.Abs(float64(got[i]-x)) > float64(most)/63 || i >= tab.uses && got[i] != x {
					t.Fatalf("%s: number %d is %v, and was %v", state, i, got[i], x)
				}
			}
			if tab.pack(stored, got, 1); !slices.Equal(tab.Whole(stored), got) {
				t.Fatalf("%s: packed again, %v becomes %v", state, got, tab.Whole(stored))
			}
			row[3] = float32(math.NaN())
			if tab.pack(stored, row, 2); tab.Whole(stored)[3]*0 == 0 {
				t.Fatalf("%s hides a weight that is no number", state)
			}
		})
	}
}

// Rounded to the nearest number, these weights would never move.
func TestUpdatesBelowTheLastBitAddUp(t *testing.T) {
	for _, state := range []string{BF16, Int8} {
		tab, g := open(t, stateSchema(state, optim.Config{Name: optim.SGD, LearningRate: 1e-3}), 1), slices.Repeat([]float32{1}, 17)
		var mean float64
		const rows = 50
		for k := range shard.Key(rows) {
			for step := range uint64(200) {
				tab.Update(k, g, optim.At(step+1))
			}
			weights := make([]float32, 17)
			tab.Gather(weights, []shard.Key{k})
			for _, w := range weights {
				mean += float64(w) / (17 * rows)
			}
		}
		if math.Abs(mean-0.8) > 0.005 {
			t.Errorf("%s: the weights are %v on average, want 0.8", state, mean)
		}
	}
}

// Rare values keep arriving, and early on the frequent ones are replaced by others.
func TestABudgetHoldsAndKeepsTheFrequentValues(t *testing.T) {
	const budget, steps, frequent = 400_000, 600, 1000
	s := stateSchema(Int8, optim.Config{Name: optim.Adam, RowWise: true})
	s.MinCount = 2
	cut := shard.EvenRegions(3)
	whole, parts := open(t, s, 1), []*Table{open(t, s, 1), open(t, s, 1), open(t, s, 1)}
	key := func(n uint64) shard.Key { return shard.Key(random.Word(1, n)) }
	r, g := rand.New(rand.NewPCG(1, 2)), make([]float32, 17)
	for step := uint64(1); step <= steps; step++ {
		first := uint64(frequent)
		if step <= steps/6 {
			first = 0
		}
		for range 100 {
			rare := key(r.Uint64())
			for _, k := range []shard.Key{key(first + r.Uint64N(frequent)), rare, rare, key(r.Uint64())} {
				whole.Update(k, g, optim.At(step))
				parts[cut.Locate(k)].Update(k, g, optim.At(step))
			}
		}
		for _, tab := range append(parts, whole) {
			Evict([]*Table{tab}, budget, step, func(int, shard.Key, []float32) {})
		}
		if used := int64(whole.rows)*whole.cost() + int64(whole.waiting.rows)*whole.waiting.cost(); used > budget || step > 100 && used < budget*0.9 {
			t.Fatalf("step %d: %d bytes are used", step, used)
		}
	}
	var kept [2]int
	for n := range uint64(2 * frequent) {
		if _, ok := whole.Row(key(n)); ok {
			kept[n/frequent]++
		}
	}
	if kept[0] > frequent/20 || kept[1] < frequent*0.95 {
		t.Errorf("%d of the values that have ceased have a row, and %d of the frequent ones", kept[0], kept[1])
	}
	if AddHash(AddHash(parts[0].Hash(), parts[1].Hash()), parts[2].Hash()) != whole.Hash() {
		t.Error("three shards have other rows than one")
	}
}
