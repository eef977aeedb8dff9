package table

import (
	"slices"
	"unsafe"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/shard"
)

// With version 2 of Adam and LAMB, an update first does the bookkeeping of a row and leaves it pending. A block of
// pending rows then goes through the optimizer's vector kernels, and is stored and hashed.

// updater is what a thread needs to update rows. It holds those whose update has begun.
type updater struct {
	table *Table
	// hash is what its updates have to add to the table's.
	hash [2]uint64
	// pending has the rows that have missed steps, and apart from them those that have not, which need less work.
	pending [2]pending
	// highest is the greatest of their keys, or more.
	highest shard.Key
	steps   []optim.Step // by column of a block
	// counted has the factors of each column from the first call of updateCounted until the updater ends.
	counted []optim.CountedStep
}

// pending is the rows of one block.
type pending struct {
	block *optim.Block
	rows  [optim.BlockRows]pendingRow
	n     int
	// opened is room for them in a table with a State.
	opened []float32
}

type pendingRow struct {
	key    shard.Key
	mem    unsafe.Pointer
	number uint32
	// row is the whole row in float32, and g its gradient.
	row, g []float32
	pace   float32
	count  uint32
}

// useBlocks has the columns updated in blocks that can be. A row has so many weights and slots.
func (t *Table) useBlocks(numbers int) {
	var columns []optim.RowColumn
	for i, of := range t.schema.Columns {
		c := &t.columns[i]
		if c.inBlocks = of.Optimizer.InBlocks() && !t.schema.Replays(); c.inBlocks {
			columns = append(columns, optim.RowColumn{Config: of.Optimizer.WithDefaults(), Weights: c.weights, Slots: c.slots, Width: c.width, Frozen: of.Frozen})
		}
	}
	if columns != nil {
		t.blocks = optim.NewRows(columns, t.width, numbers)
	}
}

// has reports whether the row of a key is pending. Keys usually ascend.
func (u *updater) has(k shard.Key) bool {
	return k <= u.highest && u.find(k)
}

func (u *updater) find(k shard.Key) bool {
	for i := range u.pending {
		p := &u.pending[i]
		if slices.ContainsFunc(p.rows[:p.n], func(r pendingRow) bool { return r.key == k }) {
			return true
		}
	}
	return false
}

// pendingFor returns where a row waits for the update of a step.
func (u *updater) pendingFor(stored []float32, step uint64) *pending {
	t := u.table
	current := 0
	if t.lazy && t.last(stored)+1 >= step {
		current = 1
	}
	return &u.pending[current]
}

// open is Table.open for a row that may be added, in a table with a State.
func (p *pending) open(t *Table, mem unsafe.Pointer) []float32 {
	if t.blocks == nil {
		return t.open(mem)
	}
	if p.opened == nil {
		p.opened = make([]float32, optim.BlockRows*t.wholeFloats)
	}
	return t.unpack(p.opened[p.n*t.wholeFloats:][:t.wholeFloats], t.floats(mem))
}

// updatePending ends the updates of some pending rows.
func (u *updater) updatePending(p *pending, step optim.Step) {
	t := u.table
	step.Count = 0
	steps := u.steps[:0]
	for i := range t.columns {
		if c := &t.columns[i]; c.inBlocks {
			steps = append(steps, c.stepOf(step))
		}
	}
	u.steps = steps
	p.block.Update(steps)
	for i := range p.n {
		r := &p.rows[i]
		if len(steps) < len(t.columns) {
			step.Count = r.count
			t.updateColumns(r.row, r.g, step, r.pace)
		}
		term := t.storeFrom(r.row, r.key, r.mem, step.T)
		addTerm(&u.hash, term)
		if r.number < uint32(len(t.terms)) {
			t.terms[r.number] = term
		}
	}
	p.n = 0
}

// end leaves no row pending.
func (u *updater) end(step optim.Step) {
	for i := range u.pending {
		if p := &u.pending[i]; p.block != nil {
			u.updatePending(p, step)
			p.block.Release()
			p.block = nil
			clear(p.rows[:]) // they refer to the gradients
		}
	}
	u.highest = 0
	u.counted = u.counted[:0]
}
