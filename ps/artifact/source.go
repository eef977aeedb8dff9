package artifact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// FromCheckpoint is the model of the checkpoint that lies in a bucket.
func FromCheckpoint(b checkpoint.Bucket, m *checkpoint.Manifest) Source { return newStored(b, m) }

func newStored(b checkpoint.Bucket, m *checkpoint.Manifest) *stored {
	files := slices.Clone(m.Files)
	slices.SortFunc(files, func(a, b checkpoint.File) int { return cmp.Compare(a.Lo, b.Lo) })
	return &stored{bucket: b, step: m.Step, files: files}
}

// Frequencies is FromCheckpoint for a job with a budget, with no tensors and a single weight in each row: how often
// per step its value occurs.
func Frequencies(b checkpoint.Bucket, m *checkpoint.Manifest) Source {
	return frequencies{newStored(b, m)}
}

type frequencies struct{ *stored }

func (s frequencies) Head(ctx context.Context) (Head, error) {
	h, err := s.stored.Head(ctx)
	for i, t := range h.Schema.Tables {
		h.Schema.Tables[i] = table.Schema{ID: t.ID, Name: t.Name, Closed: true, Columns: []table.Column{{Name: "frequency", Width: 1}}}
	}
	return h, err
}

func (s frequencies) Read(ctx context.Context, i int, rows func(int, []shard.Key, []float32) error, _ func(uint16, []float32) error) error {
	return s.with(ctx, i, func(_ io.Reader, c *fsm.CheckpointReader) error { return c.Frequencies(rows) })
}

// Counted reads the checkpoint of a job with a budget, with its weights and frequencies together.
type Counted struct {
	Head Head
	from *stored
}

// OpenCounted reads the head of a checkpoint that lies in a bucket.
func OpenCounted(ctx context.Context, b checkpoint.Bucket, m *checkpoint.Manifest) (c Counted, err error) {
	c.from = newStored(b, m)
	c.Head, err = c.from.Head(ctx)
	return c, err
}

// Read is fsm.CheckpointReader.Counted for the file with a number, in the order of the keys. Several may be read at the same time.
func (c Counted) Read(ctx context.Context, i, threads int, rows func(fsm.CountedRows) error, dense func(id uint16, weights []float32) error) error {
	return c.from.with(ctx, i, func(file io.Reader, r *fsm.CheckpointReader) error {
		err := r.Counted(threads, c.from.factors, rows, func(t fsm.DenseTensor, w []float32) error { return dense(t.ID, w) })
		if err != nil {
			return err
		}
		return checkpoint.AtEnd(file)
	})
}

// stored reads the files of a checkpoint, each from start to end.
type stored struct {
	bucket  checkpoint.Bucket
	step    uint64
	files   []checkpoint.File
	factors []table.Factor
}

func (s *stored) Shards() int { return len(s.files) }

func (s *stored) Head(ctx context.Context) (h Head, err error) {
	if len(s.files) == 0 {
		return h, damaged("the checkpoint has no files")
	}
	err = s.alone(ctx, 0, func(_ io.Reader, c *fsm.CheckpointReader) (err error) { // lazy tables have no increments
		h = Head{Version: c.Header.Version, Schema: c.Header.Schema, Concurrent: true}
		if s.factors = c.Header.Factors; s.factors == nil && h.Schema.Lazy() {
			s.factors, err = c.Factors()
		}
		h.Factors = s.factors
		return err
	})
	return trained(h), err
}

func (s *stored) Read(ctx context.Context, i int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	return s.with(ctx, i, func(r io.Reader, c *fsm.CheckpointReader) error {
		err := c.Weights(s.factors, rows, func(t fsm.DenseTensor, w []float32) error { return dense(t.ID, w) })
		if err != nil {
			return err
		}
		return checkpoint.AtEnd(r) // where the checksum of the file is compared
	})
}

// alone opens a file without its bases.
func (s *stored) alone(ctx context.Context, i int, f func(io.Reader, *fsm.CheckpointReader) error) (err error) {
	r, err := checkpoint.OpenFile(ctx, s.bucket, s.files[i])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	c, err := fsm.NewCheckpointReader(r)
	if err != nil {
		return err
	}
	return s.read(ctx, i, r, c, f)
}

// read calls f for a file of the right step.
func (s *stored) read(ctx context.Context, i int, r io.Reader, c *fsm.CheckpointReader, f func(io.Reader, *fsm.CheckpointReader) error) error {
	if c.Header.Version != s.step || (c.Header.Increment == nil) != (len(s.files[i].Bases) == 0) {
		return damaged("%s is of step %d, the manifest of step %d, or only one of them is incremental", s.files[i].Name, c.Header.Version, s.step)
	}
	return cmp.Or(f(r, c), ctx.Err())
}

// with opens a file, and its bases.
func (s *stored) with(ctx context.Context, i int, f func(io.Reader, *fsm.CheckpointReader) error) error {
	return checkpoint.ReadChain(ctx, s.bucket, s.files[i], func(files []io.Reader) error {
		c, err := fsm.NewChainReader(files)
		if err != nil {
			return err
		}
		return s.read(ctx, i, files[0], c, f)
	})
}

// FromServers is the model that the servers of a job hold at a version, which must
// be their newest: the job stands still. routes are those of the client, and there
// are the given number of dense tensors.
func FromServers(c *client.Client, routes []client.Route, version uint64, tensors []Tensor) Source {
	return &live{client: c, routes: routes, version: version, tensors: tensors}
}

// live asks the servers.
type live struct {
	client  *client.Client
	routes  []client.Route
	version uint64
	tensors []Tensor
	tables  int
}

func (l *live) Shards() int { return len(l.routes) }

func (l *live) Head(ctx context.Context) (Head, error) {
	schema, factors, err := l.client.Describe(ctx, l.version)
	if err != nil {
		return Head{}, err
	}
	l.tables = len(schema.Tables)
	return trained(Head{Version: l.version, Schema: schema, Factors: factors, Sorted: true}), l.sort(ctx)
}

// sort has all shards sort their keys at the same time, several tables each.
func (l *live) sort(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(tablesAtOnce * max(1, len(l.routes)))
	for table := range uint16(l.tables) {
		for i := range l.routes {
			all.Go(func() error { return l.client.Sort(ctx, i, l.version, table) })
		}
	}
	return all.Wait()
}

// tablesAtOnce is how many tables a shard is asked for at a time.
const tablesAtOnce = 4

// tableScan is a table that is being read. Its err is set when parts is closed.
type tableScan struct {
	parts chan rowBatch
	err   error
}

// readTables hands over the rows of a shard's tables in their order, while the next few tables are on their way.
func (l *live) readTables(ctx context.Context, i int, rows func(int, []shard.Key, []float32) error) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var scans []*tableScan
	for t := range l.tables {
		for len(scans) < min(t+tablesAtOnce, l.tables) {
			s, id := &tableScan{parts: make(chan rowBatch)}, uint16(len(scans))
			scans = append(scans, s)
			running.Go(func() {
				defer close(s.parts)
				s.err = l.client.ScanBy(ctx, true, i, l.version, id, func(keys []shard.Key, weights []float32) error {
					select {
					case s.parts <- rowBatch{keys: slices.Clone(keys), values: slices.Clone(weights)}:
						return nil
					case <-ctx.Done():
						return ctx.Err()
					}
				})
			})
		}
		for part := range scans[t].parts {
			if err := rows(t, part.keys, part.values); err != nil {
				return err
			}
		}
		if err := scans[t].err; err != nil {
			return err
		}
	}
	return nil
}

func (l *live) Read(ctx context.Context, i int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	if err := l.readTables(ctx, i, rows); err != nil {
		return err
	}
	// Pull asks all shards; only this one's tensors are wanted.
	values := make([][]float32, len(l.tensors))
	for _, id := range l.routes[i].Dense {
		if int(id) < len(values) {
			values[id] = make([]float32, l.tensors[id].Size())
		}
	}
	if err := l.client.Pull(ctx, l.version, nil, values); err != nil {
		return fmt.Errorf("read the dense tensors: %w", err)
	}
	for id, v := range values {
		if v == nil {
			continue
		}
		if err := dense(uint16(id), v); err != nil {
			return err
		}
	}
	return nil
}
