package table

import (
	"bytes"
	"math"
	"slices"
	"sync"
	"unsafe"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/shard"
)

// A lazy table is one of whose columns an optimizer updates every row at every step
// (optim.Config.EveryRow), with a gradient of zero where the step does not reach
// it. Doing so at once would cost every step the whole table. Instead a row keeps
// the last step it has seen, in its last float, and is led through the steps it
// missed when it is updated, or in a copy when it is read: one update with a zero
// gradient for each. So its bits are those of updating it every time; powers of the
// decays would be rounded otherwise. A row that is absent has missed all steps.

// Factor is what the learning rates are multiplied with from a step on.
type Factor struct {
	From uint64  `json:"from"`
	Rate float32 `json:"rate"`
}

// Lazy reports whether the table is lazy.
func (t *Table) Lazy() bool { return t.lazy }

// RowBefore returns the floats that UpdateRows writes for a row before its
// update: its weights, or all of the row of a lazy table.
func (t *Table) RowBefore() int {
	if t.lazy {
		return t.rowFloats
	}
	return t.width
}

// SetNow tells the table the step applied last, and a lazy one the factors of all steps so
// far, ascending. The slice must not change.
func (t *Table) SetNow(step uint64, factors []Factor) {
	t.now, t.factors = step, factors
	if t.waiting != nil {
		t.waiting.SetNow(step, nil)
	}
}

func (t *Table) factor(step uint64) float32 {
	for i := len(t.factors) - 1; i >= 0; i-- {
		if f := t.factors[i]; f.From <= step {
			return f.Rate
		}
	}
	return 1
}

// lead takes a row through the steps it has missed up to step.
func (t *Table) lead(row []float32, step uint64) {
	last := &row[t.rowFloats-1]
	for at := max(uint64(math.Float32bits(*last)), t.since) + 1; at <= step; at++ {
		s := optim.Step{T: at, Rate: t.factor(at), Count: 1}
		for i := range t.columns {
			c := &t.columns[i]
			if !c.everyRow {
				continue
			}
			c.optimizer.Update(row[c.weights:c.weights+c.width], row[c.slots:c.slots+c.slotsWidth], t.zeros[:c.width], s)
		}
	}
	if uint64(math.Float32bits(*last)) < step {
		*last = math.Float32frombits(uint32(step))
	}
}

// ledRows is how many rows are led together: their columns fit the nearest caches.
const ledRows = 256

// LeadRows is lead for whole rows of a lazy table, one behind the other. Together they take a fraction of the time.
func (t *Table) LeadRows(rows []float32, step uint64) {
	var (
		order  [ledRows]uint64 // the last step, above the number of the row
		behind [ledRows]optim.Behind
	)
	for block := range slices.Chunk(rows, ledRows*t.rowFloats) {
		n := 0
		for i := range len(block) / t.rowFloats {
			row := block[i*t.rowFloats:][:t.rowFloats]
			if last := max(t.last(row), t.since); last+1 < step {
				order[n], n = last*ledRows+uint64(i), n+1
				row[t.rowFloats-1] = math.Float32frombits(uint32(step))
			} else {
				t.lead(row, step)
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

// findWhole looks up the rows of up to ledRows keys, and prefetches them with their slots.
func (t *Table) findWhole(rows []uint32, keys []shard.Key) {
	t.index.findAll(rows, keys)
	t.askWhole(rows)
}

func (t *Table) askWhole(rows []uint32) {
	var at [group]unsafe.Pointer
	for len(rows) > 0 {
		rows = rows[t.ask(&at, rows, lines(t.stride, t.stride)):]
	}
}

var copies = sync.Pool{New: func() any { return new([]float32) }}

// gatherLazy is GatherOr at a step. With fresh, a key that may have a row reads as if it had got one at the beginning.
func (t *Table) gatherLazy(dst []float32, keys []shard.Key, step uint64, fresh bool, absent func(dst []float32, k shard.Key)) {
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
		t.LeadRows((*room)[:n*t.rowFloats], step)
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
			row[t.rowFloats-1] = math.Float32frombits(math.MaxUint32) // it is neither led nor used
			continue
		}
		t.newest(row, t.take(k), step)
	}
	t.LeadRows(t.led, step)
	return t.led
}

// GatherAt is Gather of the weights as they are at a step that no row has gone
// past, but for those that the caller knows otherwise. Only a lazy table has
// other ones than Gather's.
func (t *Table) GatherAt(dst []float32, keys []shard.Key, step uint64) {
	if !t.lazy {
		t.Gather(dst, keys)
		return
	}
	t.gatherLazy(dst, keys, step, true, t.initial)
}

// GatherTrained is GatherAt for scoring: a key without a row reads as zeros, not as the random
// weights that training would start its row with. They are negative zeros, which score like any
// others but can be told from a row that was trained to zero. A key that waits for its row is
// marked as usual.
func (t *Table) GatherTrained(dst []float32, keys []shard.Key, step uint64) {
	absent := func(dst []float32, k shard.Key) {
		if !t.opens(k) {
			t.absent(dst)
			return
		}
		for i := range dst {
			dst[i] = float32(math.Copysign(0, -1))
		}
	}
	if !t.lazy {
		t.GatherOr(dst, keys, absent)
		return
	}
	t.gatherLazy(dst, keys, step, false, absent)
}

// fresh makes the row of a key that has none.
func (t *Table) fresh(row []float32, k shard.Key) {
	t.Init(row, k)
	clear(row[t.width:])
}

// WeightsAt writes the weights at a step of a lazy table's row, which it changes.
func (t *Table) WeightsAt(dst, row []float32, step uint64) {
	t.lead(row, step)
	copy(dst, row)
}

// sweepEvery is in how many steps every row is led on once, so that reading one
// never takes more than about so many updates.
const sweepEvery = 256

func turn(k shard.Key) byte { return byte(spread(k) % sweepEvery) }

// Sweep leads the rows whose turn it is at a step of a lazy table on to another
// one, which must be so old that nobody reads at an older. Whose turn it is
// depends on the key alone, so that the cut into shards does not show.
func (t *Table) Sweep(step, to uint64) {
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
		rows = slices.DeleteFunc(rows, func(n uint32) bool { return t.last(t.floats(t.at(n))) >= to })
		t.led = t.led[:0]
		for _, n := range rows {
			t.led = append(t.led, t.floats(t.at(n))...)
		}
		t.LeadRows(t.led, to)
		for i, n := range rows {
			k, mem := *t.key(n), t.writable(n)
			t.unhash(k, mem)
			copy(t.floats(mem), t.led[i*t.rowFloats:])
			t.rehash(k, mem)
		}
	}
}
