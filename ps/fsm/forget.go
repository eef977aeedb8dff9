package fsm

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// Forget evicts the rows that were last seen before a step, except those of the ascending keys lasting. Unless fade is 0,
// it multiplies all counts by that.
func (builder *WarmStartBuilder) Forget(before uint64, lasting []shard.Key, fade float32) {
	for _, t := range builder.model.tables {
		t.table.EvictUnseen(before, lasting)
		if schema := t.table.Schema(); fade > 0 && schema.Sums() {
			t.table.Scale(fade)
		}
	}
}

// AddAges dates the rows back by a file of another model. If n of the ascending marks lie before the step at which that model
// last saw a value, its row counts as seen at step n. Values that are newer than all marks stay as they are.
func (builder *WarmStartBuilder) AddAges(c *CheckpointReader, marks []uint64) error {
	tables := c.Header.Schema.Tables
	rows := func(which int, from *table.Table, block []byte) error {
		to := builder.successorOf(tables[which%len(tables)])
		if to != nil && which >= len(tables) {
			to = to.Waiting()
		}
		if to == nil || to.Schema().ExpireSteps == 0 || from.Schema().ExpireSteps == 0 {
			return nil
		}
		for stored := range slices.Chunk(block, from.RowBytes()) {
			seen := from.Seen(from.Whole(storedRow(from, stored)))[0]
			if n, _ := slices.BinarySearch(marks, uint64(math.Float32bits(seen))); n < len(marks) {
				to.SetSeen(shard.Key(binary.LittleEndian.Uint64(stored)), uint32(n))
			}
		}
		return nil
	}
	return c.contents(nil, rows, func(DenseTensor, []float32) error { return nil })
}
