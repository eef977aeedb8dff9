package onnx

import (
	"container/heap"
	"errors"
	"iter"
	"slices"

	"github.com/fathom-train/fathom/shard"
)

// merged calls f for the rows of several tables, by ascending key. The row must not be kept.
func (b *builder) merged(tables []int, f func(table int, k shard.Key, row []float32) error) error {
	if len(tables) == 1 {
		return b.scan(tables[0], func(k shard.Key, row []float32) error { return f(tables[0], k, row) })
	}
	var next cursors
	defer func() {
		for _, c := range next {
			c.stop()
		}
	}()
	for _, t := range tables {
		c := &cursor{table: t}
		c.pull, c.stop = iter.Pull2(func(yield func(shard.Key, []float32) bool) {
			c.err = b.scan(t, func(k shard.Key, row []float32) error {
				if !yield(k, row) {
					return errStopped
				}
				return nil
			})
		})
		if c.next() {
			next = append(next, c)
		} else if c.err != nil {
			return c.err
		}
	}
	heap.Init(&next)
	for len(next) > 0 {
		c := next[0]
		if err := f(c.table, c.key, c.row); err != nil {
			return err
		}
		if c.next() {
			heap.Fix(&next, 0)
		} else if heap.Pop(&next); c.err != nil {
			return c.err
		}
	}
	return nil
}

var errStopped = errors.New("no more rows are needed")

// scan calls f for the rows of a table and for those of its new keys, by ascending key.
func (b *builder) scan(table int, f func(k shard.Key, row []float32) error) error {
	width, more := b.from.Manifest.Tables[table].Schema.Width(), b.fresh[table]
	if c := b.from.Compact(table); c != nil { // the added 1 tells a short key from the zeros behind the last one
		return c.Scan(make([]float32, width), func(k shard.Key, row []float32) error { return f(k+1, row) })
	}
	begin := func(n int) error {
		for _, k := range more[:n] {
			row, err := b.row(table, k)
			if err == nil {
				err = f(k, row)
			}
			if err != nil {
				return err
			}
		}
		more = more[n:]
		return nil
	}
	err := b.from.Scan(b.ctx, table, func(keys []shard.Key, weights []float32) error {
		for i, k := range keys {
			n, _ := slices.BinarySearch(more, k)
			if err := begin(n); err != nil {
				return err
			}
			if err := f(k, weights[i*width:(i+1)*width]); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return begin(len(more))
}

// rowsOf is how many rows scan goes over.
func (b *builder) rowsOf(table int) int {
	return int(b.from.Manifest.Tables[table].Rows) + len(b.fresh[table])
}

// cursor stands on a row of a table.
type cursor struct {
	table int
	key   shard.Key
	row   []float32
	pull  func() (shard.Key, []float32, bool)
	stop  func()
	err   error
}

func (c *cursor) next() (ok bool) {
	c.key, c.row, ok = c.pull()
	return ok
}

// cursors is a heap, the least key first.
type cursors []*cursor

func (c cursors) Len() int           { return len(c) }
func (c cursors) Less(i, j int) bool { return c[i].key < c[j].key }
func (c cursors) Swap(i, j int)      { c[i], c[j] = c[j], c[i] }
func (c *cursors) Push(x any)        { *c = append(*c, x.(*cursor)) }
func (c *cursors) Pop() any {
	last := (*c)[len(*c)-1]
	*c = (*c)[:len(*c)-1]
	return last
}
