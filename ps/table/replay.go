package table

import (
	"bytes"
	"slices"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/shard"
)

// A lazy table whose optimizer has no closed form replays the steps that a row has missed: one update with a zero gradient
// for each. Its bits are those of updating it every time, so a row that was led on may be stored. The work is
// rows times steps.

// replays is Schema.Replays.
func (t *Table) replays() bool { return t.lazy && t.blocks == nil }

// factor returns that of a step.
func (t *Table) factor(step uint64) float32 {
	for _, f := range slices.Backward(t.factors) {
		if f.From <= step {
			return f.Rate
		}
	}
	return 1
}

// replay takes a row through the steps it has missed up to step.
func (t *Table) replay(row []float32, step uint64) {
	for at := t.last(row) + 1; at <= step; at++ {
		s := optim.Step{T: at, Rate: t.factor(at), Count: 1}
		for i := range t.columns {
			c := &t.columns[i]
			if !c.everyRow {
				continue
			}
			c.optimizer.Update(row[c.weights:c.weights+c.width], row[c.slots:c.slots+c.slotsWidth], t.zeros[:c.width], s)
		}
	}
	t.raiseLast(row, step)
}

// gatherReplayed is gatherLazy for a table that replays.
func (t *Table) gatherReplayed(dst []float32, keys []shard.Key, step uint64, fresh bool, absent func(dst []float32, k shard.Key)) {
	room := copies.Get().(*[]float32)
	defer copies.Put(room)
	*room = slices.Grow((*room)[:0], t.rowFloats)[:t.rowFloats]
	row := *room
	for i, k := range keys {
		weights := dst[i*t.width:][:t.width]
		switch own := t.find(k, spread(k)); {
		case own != none:
			copy(row, t.floats(t.at(own)))
		case fresh && t.opens(k):
			t.fresh(row, k)
		default:
			absent(weights, k)
			continue
		}
		t.replay(row, step)
		copy(weights, row)
	}
}

// sweepEvery is in how many steps every row is led on once, so that reading one
// never takes more than about so many updates.
const sweepEvery = 256

func turn(k shard.Key) byte { return byte(spread(k) % sweepEvery) }

// Sweep leads the rows whose turn it is at a step of a lazy table on to another
// one, which must be so old that nobody reads at an older. Whose turn it is
// depends on the key alone, so that the cut into shards does not show. It does nothing unless the table replays.
func (t *Table) Sweep(step, to uint64) {
	if !t.replays() {
		return
	}
	for n := len(t.turns); n < t.rows; n++ {
		t.turns = append(t.turns, turn(*t.key(uint32(n))))
	}
	for n := 0; ; n++ {
		skipped := bytes.IndexByte(t.turns[n:], byte(step%sweepEvery))
		if skipped < 0 {
			return
		}
		n += skipped
		if row := uint32(n); t.stamp(t.floats(t.at(row))) < to {
			k := *t.key(row)
			mem := t.writable(row)
			t.unhash(k, mem)
			t.replay(t.floats(mem), to)
			t.rehash(k, mem)
		}
	}
}
