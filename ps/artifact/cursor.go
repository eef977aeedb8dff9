package artifact

import (
	"bytes"
	"cmp"
	"context"

	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// cursor walks over the rows of a table, by ascending key.
type cursor struct {
	// next moves on to the next row.
	next func()

	ok  bool // there is a row
	key shard.Key
	row []float32 // until next; nil for a key that has left
	err error
}

// newCursor stands on the first row; a table that is nil has none.
func newCursor(t *tableFile) *cursor {
	if t == nil {
		return &cursor{}
	}
	if t.below == nil {
		return fileCursor(t)
	}
	changes, base := t.changes(layersMax)
	return over(changes, fileCursor(base), false)
}

// changes walks over what the first n layers, but never the base, make of the next one, which it returns, too.
func (t *tableFile) changes(n int) (c *cursor, next *tableFile) {
	for c = (&cursor{}); n > 0 && t.below != nil; n, t = n-1, t.below {
		c = over(c, over(fileCursor(t), goneCursor(t.gone), true), true)
	}
	return c, t
}

// fileCursor walks over one file.
func fileCursor(t *tableFile) *cursor {
	c, batch, width := &cursor{}, &rowBatch{}, t.schema.Width()
	i, j := 0, -1 // the row is number j of the batch before number i
	c.next = func() {
		c.ok = false
		for j++; j == len(batch.keys); j = 0 {
			if i == len(t.last) {
				return
			}
			t.mu.Lock()
			batch = &rowBatch{}
			c.err = t.read(i, batch)
			t.mu.Unlock()
			if c.err != nil {
				return
			}
			i++
		}
		c.ok, c.key, c.row = true, batch.keys[j], batch.values[j*width:(j+1)*width]
	}
	c.next()
	return c
}

func goneCursor(keys []shard.Key) *cursor {
	c := &cursor{}
	c.next = func() {
		if c.ok = len(keys) > 0; c.ok {
			c.key, keys = keys[0], keys[1:]
		}
	}
	c.next()
	return c
}

// over merges two cursors, of which the newer wins. gone says whether it stops at keys that have left.
func over(newer, older *cursor, gone bool) *cursor {
	c := &cursor{}
	c.next = func() {
		for {
			for _, of := range [...]*cursor{newer, older} {
				if c.ok && of.ok && of.key == c.key {
					of.next()
				}
			}
			from := newer
			if !newer.ok || older.ok && older.key < newer.key {
				from = older
			}
			c.err = cmp.Or(newer.err, older.err)
			if c.ok, c.key, c.row = from.ok && c.err == nil, from.key, from.row; !c.ok || gone || c.row != nil {
				return
			}
		}
	}
	c.next()
	return c
}

// each calls f for every row, by ascending key.
func (c *cursor) each(f func(shard.Key, []float32) error) error {
	for ; c.ok; c.next() {
		if err := f(c.key, c.row); err != nil {
			return err
		}
	}
	return c.err
}

// ScanChanges hands over, by ascending key, what the first n layers of a table change in the others: rows, which must
// not be kept, and nil for keys that have left.
func (a *Artifact) ScanChanges(at, n int, f func(k shard.Key, row []float32) error) error {
	c, _ := a.tables[at].changes(n)
	return c.each(f)
}

// ScanBase is Scan for the base of a table.
func (a *Artifact) ScanBase(ctx context.Context, at int, f func(keys []shard.Key, weights []float32) error) error {
	t := a.tables[at]
	for t.below != nil {
		t = t.below
	}
	return t.scan(ctx, f)
}

// inBatches hands the rows that each yields to f, as many at a time as a record batch has.
func inBatches(width int, each func(func(shard.Key, []float32) error) error, f func(keys []shard.Key, weights []float32) error) error {
	var b rowBatch
	most := batchRows(width)
	flush := func() error {
		defer func() { b.keys, b.values = b.keys[:0], b.values[:0] }()
		return f(b.keys, b.values)
	}
	err := each(func(k shard.Key, row []float32) error {
		if b.keys, b.values = append(b.keys, k), append(b.values, row...); len(b.keys) == most {
			return flush()
		}
		return nil
	})
	if err == nil && len(b.keys) > 0 {
		return flush()
	}
	return err
}

// sameBits compares weights; a NaN is one of them.
func sameBits(a, b []float32) bool {
	return bytes.Equal(wire.Bytes(a), wire.Bytes(b))
}
