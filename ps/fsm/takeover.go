package fsm

import (
	"encoding/binary"
	"slices"

	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// Detach moves the model into a state of its own, which the caller owns, and leaves this one unconfigured.
func (s *State) Detach() *State {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropCapture()
	to := New()
	to.model, to.applied, s.model = s.model, s.applied, nil
	s.notify()
	return to
}

// Adopt is Restore from a state that was built for it, and is left unconfigured.
func (s *State) Adopt(from *State) {
	from = from.Detach()
	s.replace(from.model, from.applied)
}

// TakeOver is Add for the state that the only file of the shard was written from: its rows are moved, not copied. It
// does nothing and reports false unless the job's tables continue its own. The state is of no use afterwards.
func (builder *WarmStartBuilder) TakeOver(from *State) bool {
	from.mu.Lock()
	defer from.mu.Unlock()
	old := from.model
	if old == nil || !builder.model.schema.continues(old.schema) {
		return false
	}
	old.wake()
	builder.factors = old.factors
	for i, t := range builder.model.tables {
		t.table.TakeOver(old.tables[i].table)
	}
	for _, d := range old.dense {
		builder.AddTensor(d.schema, d.data)
	}
	return true
}

// Track lets the state's checkpoints be incremental to the file, with the state hash since, that has all rows taken
// over so far. It does nothing unless the job's tables continue those of that file.
func (builder *WarmStartBuilder) Track(since string) {
	if builder.converted {
		return
	}
	builder.model.since = base{since, builder.factors}
	for _, t := range builder.model.tables {
		t.table.Track()
	}
}

// Amend is Track for rows that were taken over from an incremental file, which is given without its bases. The state's
// checkpoints then have that file's changes too, and are incremental to the same base.
func (builder *WarmStartBuilder) Amend(c *CheckpointReader) error {
	increment := c.Header.Increment
	if builder.converted || increment == nil {
		return nil
	}
	builder.factors = increment.Factors
	builder.Track(increment.Since)
	c.gone = func(p checkpointPart) { builder.model.rowsOf(p.which).MarkGone(keysOf(p.body)) }
	rows := func(which int, from *table.Table, block []byte) error {
		for stored := range slices.Chunk(block, from.RowBytes()) {
			builder.model.rowsOf(which).MarkChanged(shard.Key(binary.LittleEndian.Uint64(stored)))
		}
		return nil
	}
	return c.contents(nil, rows, func(DenseTensor, []float32) error { return nil })
}
