package table

import (
	"slices"
	"unsafe"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/shard"
)

// With version 2 of Adam and LAMB, an update first does the bookkeeping of a row and leaves it pending. A block of
// pending rows then goes through the optimizer's vector kernels, and is stored and hashed.

// pending holds the rows whose update has begun.
type pending struct {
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
		t.pending.steps = make([]optim.Step, len(columns))
	}
}

// has reports whether the row of a key is pending. Keys usually ascend.
func (p *pending) has(k shard.Key) bool {
	return k <= p.highest && slices.ContainsFunc(p.rows, func(r pendingRow) bool { return r.key == k })
}

// openPending is open for a row that may become pending.
func (t *Table) openPending(mem unsafe.Pointer) []float32 {
	p := &t.pending
	if t.runs == nil || t.blocks == nil {
		return t.open(mem)
	}
	if p.opened == nil {
		p.opened = make([]float32, optim.BlockRows*t.wholeFloats)
	}
	return t.unpack(p.opened[len(p.rows)*t.wholeFloats:][:t.wholeFloats], t.floats(mem))
}

// addPending adds a row that has seen the steps up to last, and updates the block if it is full.
func (t *Table) addPending(r pendingRow, last uint64, step optim.Step) {
	p := &t.pending
	if p.block == nil {
		p.block = t.blocks.Block(t.meanFactor)
	}
	p.rows, p.highest = append(p.rows, r), max(p.highest, r.key)
	p.block.AddUpdate(r.row, r.g, last, r.pace, r.count)
	if p.block.Full() {
		t.updatePending(step)
	}
}

// updatePending ends the updates of the pending rows.
func (t *Table) updatePending(step optim.Step) {
	p := &t.pending
	step.Count = 0
	steps := p.steps[:0]
	for i := range t.columns {
		if c := &t.columns[i]; c.inBlocks {
			steps = append(steps, c.stepOf(step))
		}
	}
	p.block.Update(steps)
	for i := range p.rows {
		r := &p.rows[i]
		if len(steps) < len(t.columns) {
			step.Count = r.count
			t.updateColumns(r.row, r.g, step, r.pace)
		}
		t.storeFrom(r.row, r.key, r.mem, step.T)
	}
	p.rows, p.highest = p.rows[:0], 0
}

// endUpdates leaves no row pending.
func (t *Table) endUpdates(step optim.Step) {
	p := &t.pending
	if p.block == nil {
		return
	}
	t.updatePending(step)
	p.block.Release()
	p.block = nil
	clear(p.rows[:cap(p.rows)]) // they refer to the gradients
}
