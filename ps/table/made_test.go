package table

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/shard"
)

// counting counts the updates of an optimizer.
type counting struct {
	optim.Optimizer
	n atomic.Int64
}

func (c *counting) Update(w, slots, g []float32, s optim.Step) {
	c.n.Add(1)
	c.Optimizer.Update(w, slots, g, s)
}

func lazyTable(t *testing.T) (*Table, *counting) {
	tab, err := New(Schema{ID: 1, Name: "t", Columns: []Column{{
		Name: "w", Width: 4, Init: random.Init{Kind: random.Normal, Scale: .1}, Optimizer: optim.Config{Name: optim.Adam, LearningRate: 0.01, WeightDecay: 0.1, EveryRow: true},
	}}}, 7)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(tab.Close)
	c := &counting{Optimizer: tab.columns[0].optimizer}
	tab.columns[0].optimizer = c
	return tab, c
}

// What rows have missed is made up for once, also for readers at the same time, and an update goes
// on from there. The bits are those of rows that nobody has read.
func TestWhatARowMissedIsMadeUpForOnce(t *testing.T) {
	const steps = 1000
	tab, work := lazyTable(t)
	plain, _ := lazyTable(t)
	plain.made.count.Store(1 << 40) // no room to keep anything
	g := []float32{1, -2, 3, 0.5}
	keys := []shard.Key{3, 5, 8, 13, 21}
	for _, x := range []*Table{tab, plain} {
		x.Update(keys[0], g, optim.At(1))
	}
	read := func(x *Table, step uint64) []float32 {
		dst := make([]float32, len(keys)*4)
		x.GatherAt(dst, keys, step)
		return dst
	}
	want := read(plain, steps)
	work.n.Store(0)
	var together sync.WaitGroup
	for range 8 {
		together.Go(func() {
			if got := read(tab, steps); !slices.Equal(got, want) {
				t.Errorf("read %v, want %v", got, want)
			}
		})
	}
	together.Wait()
	if n := work.n.Load(); n > steps*int64(len(keys)) {
		t.Errorf("8 readers of %d rows took %d updates, one makes up for %d steps", len(keys), n, steps)
	}
	if got := read(tab, steps-100); !slices.Equal(got, read(plain, steps-100)) {
		t.Error("an older step reads otherwise after a newer one")
	}
	work.n.Store(0)
	for _, k := range keys {
		tab.Update(k, g, optim.At(steps+2))
		plain.Update(k, g, optim.At(steps+2))
	}
	if n := work.n.Load(); n != 2*int64(len(keys)) {
		t.Errorf("updates of rows that were read a step before took %d, want 2 for each of %d", n, len(keys))
	}
	if tab.Hash() != plain.Hash() {
		t.Error("reading changed the table")
	}
	if got := read(tab, steps+300); !slices.Equal(got, read(plain, steps+300)) {
		t.Error("a row reads as it was kept before its update")
	}
}

func TestSweepFindsRowsThatHaveMoved(t *testing.T) {
	tab, _ := lazyTable(t)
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
