package table

import (
	"slices"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/shard"
)

// An update has two parts. Only the writer may find or make a row, but any thread may then change its numbers.

// claimed is a row that may be changed. Its memory is nil if the key gets no update.
type claimed struct {
	mem unsafe.Pointer
	// term is its hash if the table has kept that, and else zero.
	term   xxh3.Uint128
	number uint32
	isNew  bool
}

// update is Update for a key with a guess of its row, which may be none. Unless before is nil, it gets the weights
// before the update. The table's updater must be ended afterwards.
func (t *Table) update(before []float32, k shard.Key, guess uint32, g []float32, step *optim.Step) {
	if t.updater.has(k) {
		t.updater.end(*step)
	}
	if row := t.claim(before, k, guess, g, step); row.mem != nil {
		t.updater.change(before, k, &row, g, step)
	}
}

// claim is the first part of an update. For a key that gets no row, it is the whole.
func (t *Table) claim(before []float32, k shard.Key, guess uint32, g []float32, step *optim.Step) claimed {
	if row := t.confirm(k, guess); row != none {
		return t.claimRow(row)
	}
	return t.claimAbsent(before, k, g, step)
}

func (t *Table) claimRow(row uint32) claimed {
	c := claimed{number: row}
	if int(row) < len(t.terms) {
		c.term = t.terms[row]
	}
	c.mem = t.writable(row)
	return c
}

func (t *Table) claimAbsent(before []float32, k shard.Key, g []float32, step *optim.Step) claimed {
	h := spread(k)
	if !t.opens(k) {
		if before != nil {
			t.absent(before)
		}
		if t.waiting != nil && (t.sifted || t.occurs(k, h, step)) {
			t.admit(k, h, *step)
		}
		return claimed{}
	}
	if t.uses > 0 && t.schema.Sums() && slices.Max(g) == 0 {
		clear(before) // a later epoch only says that counters are still in use, and must not bring back evicted ones
		return claimed{}
	}
	return claimed{mem: t.create(k, h), number: none, isNew: true}
}

// change is the second part. If all columns are updated in blocks or by updateCounted, it writes only to the row and to the updater.
func (u *updater) change(before []float32, k shard.Key, row *claimed, g []float32, step *optim.Step) {
	t := u.table
	f := t.floats(row.mem)
	p := u.pendingFor(f, step.T)
	if t.runs != nil {
		f = p.open(t, row.mem)
	}
	switch {
	case row.isNew:
		t.Init(f, k)
	case row.term.Lo != 0:
		subtractTerm(&u.hash, row.term)
	default:
		subtractTerm(&u.hash, t.termOf(k, row.mem))
	}
	if before != nil {
		copy(before, f)
	}
	if t.replays() {
		t.replay(f, step.T-1)
	}
	var last uint64
	if t.lazy {
		last = t.last(f)
		t.setLast(f, step.T)
	}
	t.see(f, step.T)
	if t.uses > 0 {
		t.use(f, step.T, step.Count)
	}
	pace := float32(1)
	if t.age > 0 || t.mayBeFrequent(step.Count) {
		pace = t.pace(f, step)
	}
	if t.counts {
		u.updateCounted(k, row, g, step, pace)
		return
	}
	if t.blocks != nil {
		if p.block == nil {
			p.block = t.blocks.Block(t.meanFactor)
		}
		r := &p.rows[p.n]
		p.n++
		r.key = k
		r.mem = row.mem
		r.number = row.number
		r.row = f
		r.g = g
		r.pace = pace
		r.count = step.Count
		u.highest = max(u.highest, k)
		p.block.AddUpdate(f, g, last, pace, step.Count)
		if p.block.Full() {
			u.updatePending(p, *step)
		}
		return
	}
	t.updateColumns(f, g, *step, pace)
	t.store(k, row.mem, step.T)
}

// takeHash adds the changes of an updater that has ended to the table's hash. It is a sum, so their order does not matter.
func (t *Table) takeHash(u *updater) {
	t.hash = AddHash(t.hash, u.hash)
	u.hash = [2]uint64{}
}
