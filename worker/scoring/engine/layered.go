package engine

import (
	"context"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/shard"
)

// layered is a table of one model: a base that models share, and what an incremental model changes in it. The rows
// that have changed are numbered behind those of the base.
type layered struct {
	*packed
	changed, gone *rows // nil unless the model is incremental
}

// changesOf bounds the rows and the keys that have left in the layers above the base of a table.
func changesOf(t artifact.Table) (rows, gone int64) {
	for _, l := range t.Layers[:max(0, len(t.Layers)-1)] {
		rows, gone = rows+l.Rows, gone+l.Gone
	}
	return rows, gone
}

// loadChanges reads the layers above the base. Those that an earlier model has are copied from its rows; before may be nil.
func (t *tables) loadChanges(ctx context.Context, at int, before *tables) error {
	p, of := t.all[at], t.artifact.Manifest.Tables[at]
	if len(of.Layers) == 0 {
		return nil
	}
	layers := of.Layers[:len(of.Layers)-1]
	unread, old, oldCache := len(layers), new(layered), (*cache)(nil)
	if before != nil && at < len(before.all) {
		if n, ok := of.Over(before.artifact.Manifest.Tables[at]); ok {
			unread, old, oldCache = n, before.all[at], before.cache
		}
	}
	rows, keys := changesOf(of)
	all, err := t.build(ctx, at, layers, unread, layout{{int(rows), p.rows.width}, {int(keys), 1}}, func(to []*filling) error {
		return oldCache.guard(func() error { return t.mergeChanges(at, unread, old, to[0], to[1]) })
	})
	if err == nil {
		p.changed, p.gone = all[0], all[1]
	}
	return err
}

// mergeChanges lays the first layers of a table over the changes of an earlier model.
func (t *tables) mergeChanges(at, layers int, old *layered, changed, gone *filling) error {
	if old.changed != nil && old.changed.file != nil {
		old.changed.file.CheckAll()
		defer old.changed.file.ReadAhead()()
	}
	oldChanged, oldGone, row := walk{rows: old.changed}, walk{rows: old.gone}, make([]float32, changed.width)
	err := t.artifact.ScanChanges(at, layers, func(k shard.Key, weights []float32) error {
		oldChanged.copyBelow(changed, k, false, row)
		oldGone.copyBelow(gone, k, false, row)
		if weights != nil {
			return t.all[at].add(changed, k, weights, row)
		}
		if !gone.add(k, row) {
			return fmt.Errorf("the keys that have left do not ascend at %#x", uint64(k))
		}
		return nil
	})
	oldChanged.copyBelow(changed, 0, true, row)
	oldGone.copyBelow(gone, 0, true, row)
	return err
}

// walk goes through rows, which may be nil, by ascending key.
type walk struct {
	rows         *rows
	bucket, slot int
	done         int32
}

// copyBelow copies the rows below a key and skips that key's own, or copies all. row has room for one.
func (w *walk) copyBelow(to *filling, k shard.Key, all bool, row []float32) {
	for r := w.rows; r != nil && int(w.done) < r.n; w.done++ {
		key, first := w.next()
		if !all && key > k {
			return
		}
		if all || key < k {
			row[0] = first
			copy(row[1:], r.rest(w.done))
			to.add(key, row) // there is room for the rows of all layers, and these ascend
		}
	}
}

// next finds the slot of row number done. Free slots have no number of their own.
func (w *walk) next() (key shard.Key, first float32) {
	for {
		b := &w.rows.buckets[w.bucket]
		if key = b.keys[w.slot]; b.row+int32(w.slot) == w.done {
			if row, first := w.rows.find(key, w.rows.home(key)); row == w.done {
				return key, first
			}
		}
		if w.slot++; w.slot == bucketKeys {
			w.bucket, w.slot = w.bucket+1, 0
		}
	}
}

// has reports whether a key has a row.
func (p *layered) has(k shard.Key) bool {
	if p.changed == nil {
		return p.rows.has(k)
	}
	return p.changed.has(k) || p.rows.has(k) && !p.gone.has(k)
}

// rest returns a row without its first element.
func (p *layered) rest(row int32) []float32 {
	if n := int32(p.rows.n); row >= n {
		return p.changed.rest(row - n)
	}
	return p.rows.rest(row)
}

// lookChanged corrects what was found in the base.
func (l *lookup) lookChanged(p *layered, keys []shard.Key) {
	l.changed, l.changedFirst = slices.Grow(l.changed[:0], len(keys))[:len(keys)], slices.Grow(l.changedFirst[:0], len(keys))[:len(keys)]
	l.search.look(p.changed, l.changed, l.changedFirst, keys)
	for i, row := range l.changed {
		if row >= 0 {
			l.found[i], l.first[i] = int32(p.rows.n)+row, l.changedFirst[i]
		} else if p.gone.has(keys[i]) {
			l.found[i] = -1
		}
	}
}
