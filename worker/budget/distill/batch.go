package distill

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/numbering"
)

// batch is some records with a model's rows and logits.
type batch struct {
	*dataset.Batch
	folds  []uint8
	seen   embedding.Samples
	tables []embedding.TableRows
	logits []float32
	// expanded is the memory of seen, unless that is the records' own.
	expanded embedding.Samples
	// counters and wanted are only needed between index and fill. wanted has the different keys of each table and then each counter.
	counters []embedding.TableRows
	wanted   []client.Rows
}

func (b *batch) samples() embedding.Samples {
	return embedding.Samples{N: b.N, Keys: b.Keys, Weights: b.Weights, Offsets: b.Offsets}
}

// floats is about the memory of a batch. It is known after index.
func (b *batch) floats() int {
	n := 4*len(b.Keys) + len(b.Dense) + len(b.logits)
	for _, t := range b.tables {
		n += len(t.Values) + 4*len(t.Index)
	}
	return n
}

func (b *batch) weight() float64 {
	if len(b.Samples) == 0 {
		return float64(b.N)
	}
	return float64(kernel.Sum(b.Samples))
}

// indexScratch is the memory that index needs only during a call.
type indexScratch struct {
	keys, counterKeys [][]shard.Key
	different         numbering.Keys
}

var indexScratches = sync.Pool{New: func() any { return new(indexScratch) }}

// index lists the different keys that the records of a batch read, and makes room for their rows. It reuses the memory that the
// batch has from other records, or from another model.
func (t *Teacher) index(b *batch) {
	s := indexScratches.Get().(*indexScratch)
	defer indexScratches.Put(s)
	if t.Plan.Expands() {
		b.expanded.Offsets, b.expanded.Events = resized(b.expanded.Offsets, len(b.Offsets)), embedding.Events{}
		t.Plan.Expand(&b.expanded, b.samples())
		b.seen = b.expanded
	} else {
		b.seen = b.samples()
	}
	s.keys = t.Plan.Keys(s.keys, b.seen)
	s.counterKeys = t.Plan.CounterKeys(s.counterKeys, b.samples())
	b.tables = resized(b.tables, len(s.keys))
	b.counters = resized(b.counters, len(s.counterKeys))
	b.wanted = resized(b.wanted, len(b.tables)+len(b.counters))
	list := func(table, width int, keys []shard.Key, rows *embedding.TableRows) {
		s.different.Reset()
		rows.Index = resized(rows.Index, len(keys))
		for o, k := range keys {
			rows.Index[o] = s.different.Add(k)
		}
		different := append(b.wanted[table].Keys[:0], s.different.All...)
		rows.Values = resized(rows.Values, len(different)*width)
		b.wanted[table] = client.Rows{Table: uint16(table), Width: width, Keys: different, Values: rows.Values}
	}
	for i, keys := range s.keys {
		list(i, t.Plan.Tables[i].Width, keys, &b.tables[i])
	}
	for i, keys := range s.counterKeys {
		list(len(b.tables)+i, embedding.CounterWidth, keys, &b.counters[i])
	}
	b.logits = resized(b.logits, b.N*t.head.Logits)
}

// weigh computes the statistics of an indexed batch. As in training, those of a record leave out its own fold.
func (t *Teacher) weigh(ctx context.Context, b *batch) error {
	if err := t.Rows.Pull(ctx, 0, b.wanted[len(b.tables):], nil); err != nil {
		return err
	}
	t.Plan.Weigh(b.seen, b.samples(), b.counters, b.folds)
	return nil
}

// fill looks up the rows of an indexed batch, and computes its logits with a copy of the teacher's network.
func (t *Teacher) fill(ctx context.Context, whole *Net, b *batch) error {
	if err := t.weigh(ctx, b); err != nil {
		return err
	}
	if err := t.Rows.Pull(ctx, 0, b.wanted[:len(b.tables)], nil); err != nil {
		return err
	}
	for i, of := range t.Plan.Tables {
		if len(of.Common) > 0 {
			t.Plan.ReadCommon(i, b.seen, b.tables[i], nil)
		}
		for row := range slices.Chunk(b.tables[i].Values, of.Width) {
			if embedding.Absent(row) {
				clear(row)
			}
		}
	}
	copy(b.logits, whole.forward(b))
	return nil
}

// fillAll is fill for batches that the teacher keeps.
func (t *Teacher) fillAll(ctx context.Context, all []*batch) error {
	for _, b := range all {
		t.note(b)
	}
	failures := each(t.whole, all, func(whole *Net, b *batch) error {
		err := t.fill(ctx, whole, b)
		b.counters, b.wanted = nil, nil
		return err
	})
	return cmp.Or(failures...)
}

// prepare gives batches that the teacher keeps their rows and logits.
func (t *Teacher) prepare(ctx context.Context, all []*batch) error {
	sideBySide(len(all), func(i int) { t.index(all[i]) })
	return t.fillAll(ctx, all)
}
