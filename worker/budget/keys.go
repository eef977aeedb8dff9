package budget

import (
	"context"
	"errors"
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// keySet is some keys of a table.
type keySet struct {
	sorted []shard.Key
	// ends has, for each value of the first so many bits of a key, where the keys with it end in sorted.
	ends []uint32
	bits int
}

// newKeySet takes ascending keys.
func newKeySet(sorted []shard.Key) *keySet {
	s := &keySet{sorted: sorted, bits: bits.Len(uint(len(sorted)))}
	s.ends = make([]uint32, 1+1<<s.bits)
	for _, k := range sorted {
		s.ends[1+k>>(64-s.bits)]++
	}
	for i := 1; i < len(s.ends); i++ {
		s.ends[i] += s.ends[i-1]
	}
	return s
}

// find returns the place of a key, or -1.
func (s *keySet) find(k shard.Key) int {
	first := k >> (64 - s.bits)
	lo := int(s.ends[first])
	if i, ok := slices.BinarySearch(s.sorted[lo:s.ends[first+1]], k); ok {
		return lo + i
	}
	return -1
}

func distinct(keys []shard.Key) []shard.Key {
	slices.Sort(keys)
	return slices.Clone(slices.Compact(keys))
}

// recorder stands in for the rows of a model, and notes the keys that are read, by table.
type recorder [][]shard.Key

// Pull implements network.Weights for rows.
func (r recorder) Pull(ctx context.Context, _ uint64, wanted []client.Rows, _ [][]float32) error {
	for _, w := range wanted {
		r[w.Table] = append(r[w.Table], w.Keys...)
		clear(w.Values)
	}
	return ctx.Err()
}

// sorted returns, by table, the different keys in ascending order, with those that all values share.
func (r recorder) sorted(plan *embedding.Plan) [][]shard.Key {
	forEachTable(len(r), func(table int) { r[table] = distinct(append(r[table], sharedKeys(plan, table)...)) })
	return r
}

// readKeys returns, by table, the ascending keys that a search reads. They depend on the records and not on the weights, so
// it has a model without any weights read them. The final model is only taught, unless there are test files.
func (m *full) readKeys(ctx context.Context, final bool) ([][]shard.Key, error) {
	read := make(recorder, len(m.net.Sources))
	if !final || m.Job.TestsAtEnd() {
		var err error
		if read, err = m.judgedKeys(ctx); err != nil {
			return nil, err
		}
	}
	blank := *m
	blank.weights = read
	if _, err := blank.newTeacher(ctx, final, &recall{}); err != nil {
		return nil, err
	}
	return read.sorted(m.Plan), nil
}

// judgedKeys returns, by table, the ascending keys of the records on which the trained model's candidates are probed and judged.
func (m *full) judgedKeys(ctx context.Context) ([][]shard.Key, error) {
	valid, _, err := m.records(ctx, probedRecords, "valid")
	if err != nil {
		return nil, err
	}
	pieces := valid.Pieces
	if m.has("test") {
		test, _, err := m.records(ctx, judgedRecords, "test")
		if err != nil {
			return nil, err
		}
		pieces = slices.Concat(pieces, test.Pieces)
	}
	all := make(recorder, len(m.net.Sources))
	// Scoring may read more than the records, such as a catalog. That is the same for all pieces of a split.
	if _, err := probe.Predictions(ctx, m.Job, probe.NewRows(all, len(all)), m.Dense, pieces[0], pieces[len(pieces)-1]); err != nil {
		return nil, err
	}
	var seen embedding.Samples
	for _, b := range pieces {
		s := embedding.Samples{N: b.N, Keys: b.Keys, Weights: b.Weights, Offsets: b.Offsets}
		m.Plan.Expand(&seen, s)
		for table, keys := range append(m.Plan.Keys(nil, seen), m.Plan.CounterKeys(nil, s)...) {
			all[table] = append(all[table], keys...)
		}
	}
	return all.sorted(m.Plan), nil
}

// errUnsampled keeps a row that the sample lacks from passing for one that the model lacks.
var errUnsampled = errors.New("the search reads a value that its sample of the rows lacks: if the data have changed since it began, delete the folder search in the checkpoint")
