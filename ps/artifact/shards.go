package artifact

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/shard"
)

// The shards of a source are read and sorted side by side, and so are the tables of a shard. The file of a table gets their
// rows in the order of the shards, so its bytes do not depend on that.

// threadsMax bounds the processors of an export, which share its memory for sorting.
const threadsMax = 8

// readShards writes all rows of a source, and takes its tensors.
func (w *writer) readShards(ctx context.Context, src Source, head Head) error {
	threads, atOnce := parallel.Cores(threadsMax), 1
	if head.Concurrent {
		atOnce = max(1, min(threads, src.Shards()))
	}
	sorters := 1 + max(1, threads/atOnce)
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(atOnce)
	var before []chan struct{}
	for i := range src.Shards() {
		s := &shardWriter{writer: w, at: -1, before: before, idle: make(chan *sorter, sorters)}
		for n := range sorters {
			s.idle <- &sorter{dir: w.dir, name: fmt.Sprint(i, "-", n, "-"), memory: 2 * w.memory / int64(atOnce*sorters)}
		}
		for range w.tables {
			s.written = append(s.written, make(chan struct{}))
		}
		before = s.written
		all.Go(func() error {
			if err := s.read(ctx, src, i, head.Sorted); err != nil {
				return fmt.Errorf("shard number %d: %w", i, err)
			}
			return nil
		})
	}
	return all.Wait()
}

// shardWriter writes the rows of one shard.
type shardWriter struct {
	*writer
	// written has a channel for each table, which is closed when the shard's rows are in its file. before are those of the
	// shard before, or nil.
	written, before []chan struct{}
	idle            chan *sorter
	// sorter has the rows of the table that is read, which has the number at. It is nil before the first one.
	sorter  *sorter
	at      int
	writing *errgroup.Group
}

func (s *shardWriter) read(ctx context.Context, src Source, i int, sorted bool) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if sorted { // then the shards are read one after the other
		return src.Read(ctx, i, s.ascending, s.tensor)
	}
	s.writing, ctx = errgroup.WithContext(ctx)
	s.writing.Go(func() error {
		err := src.Read(ctx, i, func(at int, keys []shard.Key, weights []float32) error { return s.rows(ctx, at, keys, weights) }, s.tensor)
		if err == nil {
			s.moveTo(ctx, len(s.tables))
		} else if s.sorter != nil {
			err = errors.Join(err, s.sorter.close())
		}
		return err
	})
	return s.writing.Wait()
}

// rows takes some of the shard's.
func (s *shardWriter) rows(ctx context.Context, at int, keys []shard.Key, weights []float32) error {
	if at < s.at || at >= len(s.tables) {
		return damaged("rows of table number %d behind those of number %d", at, s.at)
	}
	if at > s.at {
		s.moveTo(ctx, at)
		s.sorter = <-s.idle
		s.sorter.begin(s.tables[at].schema.Width())
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return s.sorter.add(keys, weights)
}

// moveTo begins to write the tables before the one with a number.
func (s *shardWriter) moveTo(ctx context.Context, next int) {
	for at := max(0, s.at); at < next; at++ {
		full := s.sorter // nil for a table without rows
		s.sorter = nil
		s.writing.Go(func() error { return s.writeTable(ctx, at, full) })
	}
	s.at = next
}

func (s *shardWriter) writeTable(ctx context.Context, at int, rows *sorter) (err error) {
	if rows != nil {
		defer func() {
			err = errors.Join(err, rows.close())
			s.idle <- rows
		}()
		rows.sort()
	}
	if s.before != nil {
		select {
		case <-s.before[at]:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if rows != nil {
		if err := rows.finish(s.tables[at].add); err != nil {
			return err
		}
	}
	close(s.written[at])
	return nil
}
