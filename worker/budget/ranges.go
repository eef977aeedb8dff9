package budget

import (
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"fmt"
	"runtime"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained"
)

// ranges are all rows of a large model, by ascending ranges of keys.
type ranges interface {
	// names tell the ranges from those of another division.
	names() []string
	// read passes over one. So many goroutines call rows, in any order. It may leave out the tensors.
	read(ctx context.Context, i, threads int, rows func(fsm.CountedRows) error, dense func(id uint16, weights []float32) error) error
}

// checkpointRanges are the files of a checkpoint.
type checkpointRanges struct {
	location string
	manifest *checkpoint.Manifest
	about    artifact.About
}

func (c checkpointRanges) names() (all []string) {
	for _, f := range c.manifest.Files {
		all = append(all, fmt.Sprintf("%016x-%016x", f.Lo, f.Hi))
	}
	slices.Sort(all)
	return all
}

// read hands over the weights as an artifact would have them.
func (c checkpointRanges) read(ctx context.Context, i, threads int, rows func(fsm.CountedRows) error, dense func(uint16, []float32) error) error {
	return checkpoint.With(ctx, c.location, func(b checkpoint.Bucket) error {
		from, err := artifact.OpenCounted(ctx, b, c.manifest)
		if err != nil {
			return err
		}
		return from.Read(ctx, i, threads, func(r fsm.CountedRows) error {
			of := from.Head.Schema.Tables[r.Table]
			at, width := trained.VectorIn(of)
			if precision := c.about.PrecisionOf(r.Table); precision != embedding.F32 && width > 0 {
				for row := range slices.Chunk(r.Weights, of.Width()) {
					embedding.Round(precision, row[at:at+width])
				}
			}
			return cmp.Or(trained.CheckFinite(r.Weights), rows(r))
		}, dense)
	})
}

// wholeRange is a model that is open with all its rows.
type wholeRange struct{ *full }

func (wholeRange) names() []string { return []string{"all"} }

func (m wholeRange) read(ctx context.Context, _, threads int, rows func(fsm.CountedRows) error, _ func(uint16, []float32) error) error {
	_, err := parallel.Map(len(m.Artifact.Manifest.Tables), threads, func(table int) (none struct{}, _ error) {
		return none, m.Artifact.Scan(ctx, table, func(keys []shard.Key, weights []float32) error {
			frequencies, err := m.frequenciesOf(ctx, table, keys)
			if err != nil {
				return err
			}
			return rows(fsm.CountedRows{Table: table, Keys: keys, Weights: weights, Frequencies: frequencies})
		})
	})
	return err
}

// pass is work on each range of a model, whose results are kept in a store.
type pass[T any] struct {
	store frontier.Store
	task  frontier.Task
	names []string
	// do computes the result of a range.
	do func(i, threads int) (T, error)
}

func (p pass[T]) kind(i int) string { return p.task.Pass + "-" + p.names[i] }

// result returns that of a range, and adds it to the store unless it is there.
func (p pass[T]) result(ctx context.Context, i, threads int) (T, error) {
	return kept(ctx, p.store, p.task.Candidate, p.kind(i), func() (T, error) { return p.do(i, threads) })
}

// add does the range with a number, and those whose numbers are a multiple of step beyond it.
func (p pass[T]) add(ctx context.Context, first, step int) error {
	for i := first; i < len(p.names); i += step {
		if _, err := p.result(ctx, i, runtime.GOMAXPROCS(0)); err != nil {
			return err
		}
	}
	return nil
}

// rangesAtOnce bounds the results that are in memory.
const rangesAtOnce = 4

// each hands over the results in their order. It computes the missing ones on all processors.
func (p pass[T]) each(ctx context.Context, take func(T) error) error {
	processors := runtime.GOMAXPROCS(0)
	atOnce := min(processors, rangesAtOnce)
	for first := 0; first < len(p.names); first += atOnce {
		n := min(atOnce, len(p.names)-first)
		results, err := parallel.Map(n, n, func(i int) (T, error) { return p.result(ctx, first+i, (processors+n-1)/n) })
		if err != nil {
			return err
		}
		for _, r := range results {
			if err := take(r); err != nil {
				return err
			}
		}
	}
	return nil
}

// kept returns the value in a file of a store. If that is missing or damaged, it computes the value and writes the file.
func kept[T any](ctx context.Context, s frontier.Store, of frontier.Candidate, kind string, compute func() (T, error)) (value T, err error) {
	file, err := s.Get(ctx, of, kind)
	if err != nil {
		return value, err
	}
	if file != nil {
		err = gob.NewDecoder(bytes.NewReader(file)).Decode(&value)
		return value, err
	}
	if value, err = compute(); err != nil {
		return value, err
	}
	return value, keep(ctx, s, of, kind, value)
}

func keep(ctx context.Context, s frontier.Store, of frontier.Candidate, kind string, value any) error {
	var file bytes.Buffer
	if err := gob.NewEncoder(&file).Encode(value); err != nil {
		return err
	}
	return s.Put(ctx, of, kind, file.Bytes())
}
