package fsm

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// expire takes out the rows whose values were not seen for too long, and then those that the budget has no room for.
// Whoever computes a step on a version before this one still reads them: img, which may be nil, keeps them.
func (m *model) expire(step uint64, img *image) {
	var gone [][]goneRow // by table
	keep := func(ti int, k shard.Key, before []float32) {
		if img == nil {
			return
		}
		if gone == nil {
			gone = make([][]goneRow, len(m.tables))
		}
		if _, updated := img.tables[ti].seek(0, k); !updated {
			gone[ti] = append(gone[ti], goneRow{k, slices.Clone(before)})
		}
	}
	var budgeted []*table.Table
	for ti, t := range m.tables {
		t.table.Expire(step, func(k shard.Key, before []float32) { keep(ti, k, before) })
		if m.schema.Budget > 0 {
			budgeted = append(budgeted, t.table)
		}
	}
	if budgeted != nil {
		table.Evict(budgeted, m.schema.Budget, step, keep)
	}
	for ti, rows := range gone {
		if len(rows) > 0 {
			img.tables[ti].merge(rows, m.tables[ti].before)
		}
	}
}

// goneRow is a row that has left, as it was.
type goneRow struct {
	key    shard.Key
	before []float32
}

// merge adds rows that the image has not, so that its keys still ascend.
func (t *imageTable) merge(rows []goneRow, width int) {
	slices.SortFunc(rows, func(a, b goneRow) int { return cmp.Compare(a.key, b.key) })
	old, n := len(t.keys), len(t.keys)+len(rows)
	t.keys, t.weights = slices.Grow(t.keys, len(rows))[:n], slices.Grow(t.weights, len(rows)*width)[:n*width]
	for i, row := range slices.Backward(rows) { // in place, because under a budget rows leave in most steps
		at, _ := slices.BinarySearch(t.keys[:old], row.key)
		copy(t.keys[at+i+1:], t.keys[at:old])
		copy(t.weights[(at+i+1)*width:], t.weights[at*width:old*width])
		t.keys[at+i], old = row.key, at
		copy(t.weights[(at+i)*width:], row.before)
	}
}
