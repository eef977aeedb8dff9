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
	hash  [2]uint64
	block *optim.Block
	rows  []pendingRow
	// highest is the greatest of their keys.
	highest shard.Key
	// opened is room for them in a table with a State.
	opened []float32
	steps  []optim.Step // by column of the block
}

type pendingRow struct {
	key shard.Key
	mem unsafe.Pointer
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
	return k <= u.highest && slices.ContainsFunc(u.rows, func(r pendingRow) bool { return r.key == k })
}

// openPending is open for a row that may become pending.
func (u *updater) openPending(mem unsafe.Pointer) []float32 {
	t := u.table
	if t.runs == nil || t.blocks == nil {
		return t.open(mem)
	}
	if u.opened == nil {
		u.opened = make([]float32, optim.BlockRows*t.wholeFloats)
	}
	return t.unpack(u.opened[len(u.rows)*t.wholeFloats:][:t.wholeFloats], t.floats(mem))
}

// addPending adds a row that has seen the steps up to last, and updates the block if it is full.
func (u *updater) addPending(r pendingRow, last uint64, step optim.Step) {
	t := u.table
	if u.block == nil {
		u.block = t.blocks.Block(t.meanFactor)
	}
	u.rows = append(u.rows, r)
	u.highest = max(u.highest, r.key)
	u.block.AddUpdate(r.row, r.g, last, r.pace, r.count)
	if u.block.Full() {
		u.updatePending(step)
	}
}

// updatePending ends the updates of the pending rows.
func (u *updater) updatePending(step optim.Step) {
	t := u.table
	step.Count = 0
	steps := u.steps[:0]
	for i := range t.columns {
		if c := &t.columns[i]; c.inBlocks {
			steps = append(steps, c.stepOf(step))
		}
	}
	u.steps = steps
	u.block.Update(steps)
	for i := range u.rows {
		r := &u.rows[i]
		if len(steps) < len(t.columns) {
			step.Count = r.count
			t.updateColumns(r.row, r.g, step, r.pace)
		}
		t.storeFrom(&u.hash, r.row, r.key, r.mem, step.T)
	}
	u.rows, u.highest = u.rows[:0], 0
}

// end leaves no row pending.
func (u *updater) end(step optim.Step) {
	if u.block == nil {
		return
	}
	u.updatePending(step)
	u.block.Release()
	u.block = nil
	clear(u.rows[:cap(u.rows)]) // they refer to the gradients
}
