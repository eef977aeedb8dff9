package table

import (
	"bytes"
	"math"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/shard"
)

// A lazy table whose optimizer has no closed form replays the steps that a row has missed: one update with a zero gradient
// for each. Its bits are those of updating it every time, so a row that was led on may be stored or kept. The work is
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

// ledRows is how many rows are led together: their columns fit the nearest caches.
const ledRows = 256

// replayRows is replay for rows that stand one behind the other. Together they take a fraction of the time.
func (t *Table) replayRows(rows []float32, step uint64) {
	var (
		order  [ledRows]uint64 // the last step, above the number of the row
		behind [ledRows]optim.Behind
	)
	for block := range slices.Chunk(rows, ledRows*t.rowFloats) {
		n := 0
		for i := range len(block) / t.rowFloats {
			row := block[i*t.rowFloats:][:t.rowFloats]
			if last := t.last(row); last+1 < step {
				order[n], n = last*ledRows+uint64(i), n+1
				t.setLast(row, step)
			} else {
				t.replay(row, step)
			}
		}
		slices.Sort(order[:n])
		for c := range t.columns {
			if !t.columns[c].everyRow {
				continue
			}
			for i, o := range order[:n] {
				p := t.Part(c, block[int(o%ledRows)*t.rowFloats:])
				behind[i] = optim.Behind{Weights: p.Weights, Slots: p.Slots, Last: o / ledRows}
			}
			optim.Idle(t.columns[c].optimizer, behind[:n], step, t.factor)
		}
	}
}

var copies = sync.Pool{New: func() any { return new([]float32) }}

// gatherReplayed is gatherLazy for a table that replays.
func (t *Table) gatherReplayed(dst []float32, keys []shard.Key, step uint64, fresh bool, absent func(dst []float32, k shard.Key)) {
	room := copies.Get().(*[]float32)
	defer copies.Put(room)
	var (
		found [ledRows]uint32
		of    [ledRows]int // the keys of the copies
		far   [ledRows]bool
	)
	for keys := range slices.Chunk(keys, ledRows) {
		t.findWhole(found[:len(keys)], keys)
		*room = slices.Grow((*room)[:0], len(keys)*t.rowFloats)[:len(keys)*t.rowFloats]
		leading := &t.made.part(keys[0]).leading
		leading.Lock()
		n := 0
		for i, k := range keys {
			row := (*room)[n*t.rowFloats:][:t.rowFloats]
			if found[i] != none {
				copy(row, t.floats(t.at(found[i])))
			} else if fresh && t.opens(k) {
				t.fresh(row, k)
			} else {
				absent(dst[i*t.width:][:t.width], k)
				continue
			}
			if of[n], far[n] = i, t.far(row, step); far[n] {
				t.recall(row, k, step)
			}
			n++
		}
		t.replayRows((*room)[:n*t.rowFloats], step)
		for j, i := range of[:n] {
			row := (*room)[j*t.rowFloats:][:t.rowFloats]
			if copy(dst[i*t.width:][:t.width], row); far[j] {
				t.keep(row, keys[i])
			}
		}
		leading.Unlock()
		dst = dst[len(keys)*t.width:]
	}
}

// ready returns copies of the rows of some keys as they are at a step, for the updates that follow.
func (t *Table) ready(keys []shard.Key, step uint64) []float32 {
	t.led = slices.Grow(t.led[:0], len(keys)*t.rowFloats)[:len(keys)*t.rowFloats]
	var found [ledRows]uint32
	for i, k := range keys {
		if i%ledRows == 0 {
			n := min(ledRows, len(keys)-i)
			t.findWhole(found[:n], keys[i:i+n])
		}
		row := t.led[i*t.rowFloats:][:t.rowFloats]
		if own := found[i%ledRows]; own != none {
			copy(row, t.floats(t.at(own)))
		} else if t.opens(k) {
			t.fresh(row, k)
		} else {
			t.setLast(row, math.MaxUint32) // it is neither led nor used
			continue
		}
		t.newest(row, t.take(k), step)
	}
	t.replayRows(t.led, step)
	return t.led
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
	var due []uint32
	for n := 0; ; n++ {
		skipped := bytes.IndexByte(t.turns[n:], byte(step%sweepEvery))
		if skipped < 0 {
			break
		}
		n += skipped
		due = append(due, uint32(n))
	}
	for rows := range slices.Chunk(due, ledRows) {
		t.askWhole(rows)
		rows = slices.DeleteFunc(rows, func(n uint32) bool { return t.stamp(t.floats(t.at(n))) >= to })
		t.led = t.led[:0]
		for _, n := range rows {
			t.led = append(t.led, t.floats(t.at(n))...)
		}
		t.replayRows(t.led, to)
		for i, n := range rows {
			k, mem := *t.key(n), t.writable(n)
			t.unhash(k, mem)
			copy(t.floats(mem), t.led[i*t.rowFloats:])
			t.rehash(k, mem)
		}
	}
}
