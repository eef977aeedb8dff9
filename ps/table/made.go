package table

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/shard"
)

// Rows of a table that replays that were led through many steps for a reader are kept, beside the table:
// the next reader, or the update that follows, goes on from there. Else every validation would make
// up anew for all that the rows of rare and of new values have missed. A row that was kept has the
// bits of one that was not.

const (
	// madeFrom is the least number of steps after which a row is worth keeping.
	madeFrom = 8
	// So many rows are kept at most: a part of the table's, or a few.
	madeShare = 8
	madeLeast = 1 << 16

	madeParts = 64
	// madeBytes is what a kept row takes beside its floats.
	madeBytes = 48
)

// made holds the kept rows, in parts with a lock each.
type made struct {
	count atomic.Int64
	parts [madeParts]madePart
}

type madePart struct {
	mu   sync.Mutex
	rows map[shard.Key][]float32
	// leading is held while rows are led for a block of keys that begins with a key of this part. A reader that asks
	// again, because the first answer takes long, then waits for the rows and does not make them twice.
	leading sync.Mutex
}

func (m *made) part(k shard.Key) *madePart { return &m.parts[spread(k)%madeParts] }

// newest puts what was kept of a row in its place, if that goes on from it and is no newer than step.
func (t *Table) newest(row, kept []float32, step uint64) {
	if kept != nil && t.stamp(kept) > t.stamp(row) && t.stamp(kept) <= step {
		copy(row, kept)
	}
}

// far reports whether a row is worth keeping once it is led to a step.
func (t *Table) far(row []float32, step uint64) bool {
	return t.last(row)+madeFrom <= step
}

// recall is newest for a reader.
func (t *Table) recall(row []float32, k shard.Key, step uint64) {
	p := t.made.part(k)
	p.mu.Lock()
	defer p.mu.Unlock()
	t.newest(row, p.rows[k], step)
}

// keep keeps a copy of a row, if there is room.
func (t *Table) keep(row []float32, k shard.Key) {
	p := t.made.part(k)
	p.mu.Lock()
	defer p.mu.Unlock()
	switch kept := p.rows[k]; {
	case kept != nil:
		if t.stamp(kept) < t.stamp(row) {
			copy(kept, row)
		}
	case t.made.count.Load() < int64(max(madeLeast, t.rows/madeShare)):
		t.made.count.Add(1)
		if p.rows == nil {
			p.rows = map[shard.Key][]float32{}
		}
		p.rows[k] = slices.Clone(row)
	}
}

// take returns what was kept of a row that is about to change, which is not kept any more; nil: nothing.
func (t *Table) take(k shard.Key) []float32 {
	if t.made == nil || t.made.count.Load() == 0 {
		return nil
	}
	p := t.made.part(k)
	p.mu.Lock()
	defer p.mu.Unlock()
	kept, ok := p.rows[k]
	if ok {
		delete(p.rows, k)
		t.made.count.Add(-1)
	}
	return kept
}

// KeptBytes is what the rows take that are kept for readers.
func (t *Table) KeptBytes() int {
	if t.made == nil {
		return 0
	}
	return int(t.made.count.Load()) * (4*t.rowFloats + madeBytes)
}

// Forget lets the rows go that are kept for readers. It may be called while others read.
func (t *Table) Forget() {
	if t.made == nil {
		return
	}
	for i := range t.made.parts {
		p := &t.made.parts[i]
		p.mu.Lock()
		t.made.count.Add(-int64(len(p.rows)))
		p.rows = nil
		p.mu.Unlock()
	}
}
