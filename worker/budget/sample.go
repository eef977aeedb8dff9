package budget

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// The search of a large model has only the rows that its records read, and some rows of each class. One pass over the
// checkpoint takes them, and counts the others.

// sampler takes the sample of a checkpoint's model.
type sampler struct {
	checkpointRanges
	store frontier.Store
	place dataPlace
	head  artifact.Head
	// blank is the model with no rows, and zeros in its tensors. wanted has the keys that the search reads, by table.
	blank  *full
	wanted []*keySet
}

// rangeSample is the sample of one range.
type rangeSample struct {
	Summaries []*summary
	// Rows has those of each table by ascending key: the key, the frequency and the weights.
	Rows  [][]byte
	Dense map[uint16][]float32
}

// newSampler lists the keys that the search reads, unless the store has them. final says that it is the model after a final stage.
// The caller closes the sampler.
func newSampler(ctx context.Context, location, root string, store frontier.Store, final bool) (s *sampler, err error) {
	s = &sampler{store: store}
	err = trained.WithCheckpoint(ctx, location, func(location string, b checkpoint.Bucket, from *checkpoint.Manifest) error {
		s.location, s.manifest, s.store.Hash = location, from, from.StateHash
		learned, err := job.FromJSON(from.Spec)
		if err != nil {
			return err
		}
		s.place = placeOf(learned, location, root)
		if s.head, err = artifact.FromCheckpoint(b, from).Head(ctx); err != nil {
			return err
		}
		s.about, err = trained.AboutCheckpoint(from, s.head)
		return err
	})
	if err != nil {
		return nil, err
	}
	if s.blank, err = s.withoutRows(ctx, nil); err != nil {
		return nil, err
	}
	keys, err := kept(ctx, s.store, frontier.Candidate{}, frontier.Keys, func() ([][]shard.Key, error) { return s.blank.readKeys(ctx, final) })
	if err != nil {
		return nil, errors.Join(err, s.close())
	}
	for _, sorted := range keys {
		s.wanted = append(s.wanted, newKeySet(sorted))
	}
	return s, nil
}

func (s *sampler) close() error { return s.blank.close() }

// sampleCacheBytes bounds the decoded records that are kept. The search reads few of a large job's records again.
const sampleCacheBytes = 64 << 20

// withoutRows opens the model with empty tables. Tensors that it does not get are zeros.
func (s *sampler) withoutRows(ctx context.Context, dense map[uint16][]float32) (m *full, err error) {
	err = trained.InScratch(func(dir string) error {
		if _, err := trained.FromSource(ctx, s.manifest, dir, s.about, tensorSource{s.head, s.about.Tensors, dense}); err != nil {
			return err
		}
		if m, err = openArtifact(ctx, dir, s.place); err == nil {
			m.data.CacheBytes = min(m.data.CacheBytes, sampleCacheBytes)
		}
		return err
	})
	return m, err
}

// tensorSource is the artifact.Source of withoutRows.
type tensorSource struct {
	head    artifact.Head
	tensors []artifact.Tensor
	dense   map[uint16][]float32
}

func (s tensorSource) Head(context.Context) (artifact.Head, error) { return s.head, nil }

func (tensorSource) Shards() int { return 1 }

func (s tensorSource) Read(_ context.Context, _ int, _ func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	for id, t := range s.tensors {
		weights := s.dense[uint16(id)]
		if s.dense == nil {
			weights = make([]float32, t.Size())
		}
		if err := dense(uint16(id), weights); err != nil {
			return err
		}
	}
	return nil
}

func (s *sampler) pass(ctx context.Context) pass[rangeSample] {
	return pass[rangeSample]{s.store, frontier.Task{Pass: frontier.Sample}, s.names(), func(i, threads int) (rangeSample, error) { return s.take(ctx, i, threads) }}
}

// sampledBytes is the size of a row of a table in a rangeSample.
func (s *sampler) sampledBytes(table int) int { return 8 + 4*(1+s.head.Schema.Tables[table].Width()) }

// take reads a range.
func (s *sampler) take(ctx context.Context, i, threads int) (rangeSample, error) {
	r := rangeSample{Rows: make([][]byte, len(s.wanted)), Dense: map[uint16][]float32{}}
	for range s.wanted {
		r.Summaries = append(r.Summaries, newSummary())
	}
	locks := make([]sync.Mutex, len(s.wanted))
	err := s.read(ctx, i, threads, func(b fsm.CountedRows) error {
		wanted := make([]bool, len(b.Keys))
		for n, k := range b.Keys {
			wanted[n] = s.wanted[b.Table].find(k) >= 0
		}
		locks[b.Table].Lock()
		defer locks[b.Table].Unlock()
		width, rows := s.head.Schema.Tables[b.Table].Width(), &r.Rows[b.Table]
		for n, k := range b.Keys {
			row := b.Weights[n*width:][:width]
			if r.Summaries[b.Table].add(s.blank.Plan, b.Table, k, row, b.Frequencies[n]) || wanted[n] {
				*rows = binary.LittleEndian.AppendUint64(*rows, uint64(k))
				*rows = append(*rows, arrow.Float32Traits.CastToBytes(b.Frequencies[n:n+1])...)
				*rows = append(*rows, arrow.Float32Traits.CastToBytes(row)...)
			}
		}
		return nil
	}, func(id uint16, weights []float32) error {
		r.Dense[id] = slices.Clone(weights)
		return nil
	})
	forEachTable(len(r.Rows), func(table int) {
		r.Summaries[table].complete()
		r.Rows[table] = s.needed(table, r.Summaries[table], r.Rows[table])
	})
	return r, err
}

// needed returns those of a table's rows that are wanted or in a summary, by ascending key.
func (s *sampler) needed(table int, of *summary, rows []byte) []byte {
	least, size := newKeySet(of.least(stratumRows)), s.sampledBytes(table)
	var order []placed
	for at := 0; at < len(rows); at += size {
		if k := shard.Key(binary.LittleEndian.Uint64(rows[at:])); s.wanted[table].find(k) >= 0 || least.find(k) >= 0 {
			order = append(order, placed{k, at})
		}
	}
	slices.SortFunc(order, byKey)
	sorted := make([]byte, 0, len(order)*size)
	for _, p := range order {
		sorted = append(sorted, rows[p.at:][:size]...)
	}
	return sorted
}

// placed says where the row of a key begins among some bytes.
type placed struct {
	key shard.Key
	at  int
}

func byKey(a, b placed) int { return cmp.Compare(a.key, b.key) }

// open returns the model with the sample in the place of its rows.
func (s *sampler) open(ctx context.Context) (*full, error) {
	summaries, dense := make([]*summary, len(s.wanted)), map[uint16][]float32{}
	for table := range summaries {
		summaries[table] = newSummary()
	}
	keys, values := make([][]shard.Key, len(s.wanted)), make([][]float32, len(s.wanted))
	err := s.pass(ctx).each(ctx, func(r rangeSample) error {
		maps.Copy(dense, r.Dense)
		forEachTable(len(summaries), func(table int) {
			of := summaries[table]
			of.merge(r.Summaries[table]) // later ranges have greater keys, so they displace none
			for row := range slices.Chunk(s.needed(table, of, r.Rows[table]), s.sampledBytes(table)) {
				keys[table] = append(keys[table], shard.Key(binary.LittleEndian.Uint64(row)))
				values[table] = append(values[table], arrow.Float32Traits.CastFromBytes(row[8:])...)
			}
		})
		return nil
	})
	if err != nil {
		return nil, err
	}
	m, err := s.withoutRows(ctx, dense)
	if err != nil {
		return nil, err
	}
	rows, counts := sample{absent: m.Artifact, wanted: s.wanted, values: values}, make([]int64, len(keys))
	for table, sorted := range keys {
		rows.keys, counts[table] = append(rows.keys, newKeySet(sorted)), summaries[table].Rows
	}
	sized, err := m.Artifact.Manifest.WithRows(counts)
	if err != nil {
		return nil, errors.Join(err, m.close())
	}
	m.Artifact.Manifest, m.samples, m.large = sized, s.blank.samples, s.checkpointRanges
	for table, of := range summaries {
		m.summaries[table] = lazy[*summary]{known: true, value: of}
	}
	m.weights, m.frequencies, m.Rows = rows, sampledFrequencies(rows), probe.NewRows(rows, len(keys))
	return m, nil
}

// sample answers for the rows of a large model.
type sample struct {
	// absent is the model without any rows.
	absent *artifact.Artifact
	// By table: the keys that may be read, those that are there, and for each of these the frequency and then the weights.
	wanted, keys []*keySet
	values       [][]float32
}

// row returns nil if the model has none for a key.
func (s sample) row(table uint16, k shard.Key) ([]float32, error) {
	if at := s.keys[table].find(k); at >= 0 {
		floats := len(s.values[table]) / len(s.keys[table].sorted)
		return s.values[table][at*floats:][:floats], nil
	}
	if s.wanted[table].find(k) < 0 {
		return nil, fmt.Errorf("table %s: %w", s.absent.Manifest.Tables[table].Schema.Name, errUnsampled)
	}
	return nil, nil
}

// Pull implements network.Weights.
func (s sample) Pull(ctx context.Context, version uint64, wanted []client.Rows, dense [][]float32) error {
	for _, w := range wanted {
		for i, k := range w.Keys {
			row, err := s.row(w.Table, k)
			if err != nil {
				return err
			}
			if dst := w.Values[i*w.Width:][:w.Width]; row != nil {
				copy(dst, row[1:])
			} else {
				s.absent.Absent(int(w.Table), dst, k)
			}
		}
	}
	return s.absent.Pull(ctx, version, nil, dense)
}

type sampledFrequencies sample

// Pull implements network.Weights for rows of one number.
func (s sampledFrequencies) Pull(ctx context.Context, _ uint64, wanted []client.Rows, _ [][]float32) error {
	for _, w := range wanted {
		clear(w.Values)
		for i, k := range w.Keys {
			row, err := sample(s).row(w.Table, k)
			if err != nil {
				return err
			}
			copy(w.Values[i:i+1], row)
		}
	}
	return ctx.Err()
}
