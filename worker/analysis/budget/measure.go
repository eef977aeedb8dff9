package budget

import (
	"context"
	"runtime"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/analysis/probe"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/internal/parallel"
)

// measuringThreads bounds the pieces that go through the network at a time, and so their memory.
const measuringThreads = 4

// reads is what a piece of the records has read from a table: the class and the gradient of each occurrence.
type reads struct {
	classes   []int
	gradients []float32
}

// measurer is the network and the buffers of one thread.
type measurer struct {
	net                       model.Model
	columns, dColumns, dDense [][]float32
}

// measure runs the network backward on records, and adds the gradients of all rows that they read to their tables. The pieces go
// through the network side by side, and each table adds them in their order.
func (m *full) measure(ctx context.Context, records *probe.Records, tables []*sensitivity, counts []*counters) error {
	recalled, err := m.newRecall(ctx)
	if err != nil {
		return err
	}
	var stages []func(int, *[]reads) error
	for i, t := range tables {
		stages = append(stages, func(_ int, piece *[]reads) error {
			of, width := (*piece)[i], len(t.diagonal)
			for o, class := range of.classes {
				t.read(class, of.gradients[o*width:][:width])
			}
			return nil
		})
	}
	threads := make([]measurer, min(runtime.GOMAXPROCS(0), measuringThreads))
	return parallel.InOrder(ctx, len(records.Pieces), len(threads), func(ctx context.Context, thread, piece int, result *[]reads) error {
		own, b := &threads[thread], recalled.into(records.Pieces[piece], piece)
		*result = resized(*result, len(tables))
		if err := m.measureEmbeddings(ctx, own, b, piece, *result); err != nil {
			return err
		}
		for _, c := range counts {
			if err := c.measure(ctx, m, b, own.dColumns, &(*result)[c.table]); err != nil {
				return err
			}
		}
		return nil
	}, stages...)
}

// measureEmbeddings takes a piece forward and backward, and overwrites the reads of the tables of embeddings.
func (m *full) measureEmbeddings(ctx context.Context, own *measurer, b *dataset.Batch, piece int, into []reads) (err error) {
	if own.net == nil {
		scored := *m.Job // only a pass for training can go backward
		scored.Spec.Model = scored.Spec.Model.AsScored()
		if own.net, err = scored.Network(); err != nil {
			return err
		}
		own.dDense = zerosLike(m.Dense)
	}
	samples := embedding.Samples{N: b.N, Keys: b.Keys, Weights: b.Weights, Offsets: b.Offsets}
	seen, keys, tables, err := probe.Occurrences(ctx, m.Plan, m.Rows, samples)
	if err != nil {
		return err
	}
	own.columns, own.dColumns = m.Plan.Room(own.columns, seen), m.Plan.Room(own.dColumns, seen)
	m.Plan.Gather(own.columns, seen, tables)
	logits := slices.Clone(own.net.Forward(m.Dense, model.Input{N: b.N, Columns: own.columns, Events: seen.Spans, Dense: b.Dense, Train: true, Share: 1}))
	m.curvature(logits, b, uint64(piece))
	for _, column := range own.dColumns {
		clear(column)
	}
	own.net.Backward(m.Dense, logits, own.dDense, own.dColumns)
	for t := range tables {
		into[t].gradients = resized(into[t].gradients, len(tables[t].Values))
		clear(into[t].gradients)
		tables[t].Grads = into[t].gradients
	}
	m.Plan.Scatter(tables, seen, own.dColumns)
	for t := range tables {
		frequencies, err := m.frequenciesOf(ctx, t, keys[t][:len(keys[t])-len(m.Plan.Tables[t].Common)])
		if err != nil {
			return err
		}
		into[t].classes = resized(into[t].classes, len(frequencies))
		for o, f := range frequencies {
			into[t].classes[o] = octave(f)
		}
	}
	return nil
}

// measure overwrites the reads of a table of counts. Their gradients are those of the numbers that the fields compute from them.
func (c *counters) measure(ctx context.Context, m *full, b *dataset.Batch, dColumns [][]float32, into *reads) error {
	byRecord, err := c.gradients(ctx, m, b, dColumns)
	if err != nil {
		return err
	}
	width := len(c.diagonal)
	counts := client.Rows{Table: uint16(c.table), Width: embedding.CounterWidth, Keys: make([]shard.Key, 0, b.N)}
	into.classes, into.gradients = into.classes[:0], into.gradients[:0]
	for i := range b.N {
		entry := i*b.Fields + c.statistics[0].Field
		for o := b.Offsets[entry]; o < b.Offsets[entry+1]; o++ {
			counts.Keys = append(counts.Keys, b.Keys[o])
			into.gradients = append(into.gradients, byRecord[i*width:][:width]...)
			kernel.Scale(b.Weights[o], into.gradients[len(into.gradients)-width:])
		}
	}
	counts.Values = make([]float32, len(counts.Keys)*counts.Width)
	if err := m.Rows.Pull(ctx, 0, []client.Rows{counts}, nil); err != nil {
		return err
	}
	for row := range slices.Chunk(counts.Values, counts.Width) {
		into.classes = append(into.classes, tallyOf(row).class())
	}
	return nil
}

// gradients returns, record after record, those of the numbers of the table's statistics.
func (c *counters) gradients(ctx context.Context, m *full, b *dataset.Batch, dColumns [][]float32) ([]float32, error) {
	width := len(c.diagonal)
	byRecord, at := make([]float32, b.N*width), 0
	for _, s := range c.statistics {
		alone := m.Plan.Only(s.Field)
		alone.Counters = nil
		for _, k := range s.Rows {
			row, err := probe.Input(ctx, alone, m.Rows, embedding.Samples{N: 1, Keys: []shard.Key{k}, Weights: []float32{1}, Offsets: []int32{0, 1}})
			if err != nil {
				return nil, err
			}
			for column, v := range row {
				for i := range b.N {
					byRecord[i*width+at] += kernel.Dot(v, dColumns[column][(i*b.Fields+s.Field)*len(v):][:len(v)])
				}
			}
			at++
		}
	}
	return byRecord, nil
}

func resized[T any](buf []T, n int) []T { return slices.Grow(buf[:0], n)[:n] }

func zerosLike(all [][]float32) (zeros [][]float32) {
	for _, v := range all {
		zeros = append(zeros, make([]float32, len(v)))
	}
	return zeros
}
