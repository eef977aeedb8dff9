package budget

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/budget/distill"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trained/probe"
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
	// seen is the last piece as the model looks it up. Each of its occurrences has a key and a row of its own.
	seen              embedding.Samples
	keys, counterKeys [][]shard.Key
	tables, counters  []embedding.TableRows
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
	frequencies := probe.NewRows(m.frequencies, len(m.trained.net.Sources)) // the pieces read the same values again and again
	threads := make([]measurer, parallel.Cores(measuringThreads))
	return parallel.InOrder(ctx, len(records.Pieces), len(threads), func(ctx context.Context, thread, piece int, result *[]reads) error {
		own, b := &threads[thread], recalled.into(records.Pieces[piece], piece)
		*result = network.Grow(*result, len(tables))
		if err := m.measureEmbeddings(ctx, own, b, piece, frequencies, *result); err != nil {
			return err
		}
		for _, c := range counts {
			if err := c.measure(ctx, m, own, b, &(*result)[c.table]); err != nil {
				return err
			}
		}
		return nil
	}, stages...)
}

// measureEmbeddings takes a piece forward and backward, and overwrites the reads of the tables of embeddings.
func (m *full) measureEmbeddings(ctx context.Context, own *measurer, b *dataset.Batch, piece int, frequencies *probe.Rows, into []reads) (err error) {
	if own.net == nil {
		if own.net, err = distill.NetworkOf(m.Job); err != nil {
			return err
		}
		own.dDense = zerosLike(m.Dense)
	}
	if err := m.lookUp(ctx, own, b); err != nil {
		return err
	}
	seen, keys, tables := own.seen, own.keys, own.tables
	own.columns, own.dColumns = m.Plan.Room(own.columns, seen), m.Plan.Room(own.dColumns, seen)
	m.Plan.Gather(own.columns, seen, tables)
	logits := slices.Clone(own.net.Forward(m.Dense, model.Input{N: b.N, Columns: own.columns, Events: seen.Spans, Dense: b.Dense, Train: true, Share: 1}))
	m.curvature(logits, b, uint64(piece))
	for _, column := range own.dColumns {
		clear(column)
	}
	own.net.Backward(m.Dense, logits, own.dDense, own.dColumns)
	for t := range tables {
		into[t].gradients = network.Grow(into[t].gradients, len(tables[t].Values))
		clear(into[t].gradients)
		tables[t].Grads = into[t].gradients
	}
	m.Plan.Scatter(tables, seen, own.dColumns)
	for t := range tables {
		read, err := pull(ctx, frequencies, m.net.Sources[t], 1, keys[t][:len(keys[t])-len(m.Plan.Tables[t].Common)])
		if err != nil {
			return err
		}
		into[t].classes = network.Grow(into[t].classes, len(read))
		for o, f := range read {
			into[t].classes[o] = octave(f)
		}
	}
	return nil
}

// lookUp is probe.Occurrences into the buffers of a thread. Fresh memory for each piece would cost more than the network.
func (m *full) lookUp(ctx context.Context, own *measurer, b *dataset.Batch) error {
	samples := embedding.Samples{N: b.N, Keys: b.Keys, Weights: b.Weights, Offsets: b.Offsets}
	own.counterKeys = m.Plan.CounterKeys(own.counterKeys, samples)
	own.counters = network.Grow(own.counters, len(own.counterKeys))
	for c, keys := range own.counterKeys {
		if err := probe.PullEach(ctx, m.Rows, len(m.Plan.Tables)+c, embedding.CounterWidth, keys, &own.counters[c]); err != nil {
			return err
		}
	}
	if m.Plan.Expands() {
		m.Plan.Expand(&own.seen, samples)
		m.Plan.Weigh(own.seen, samples, own.counters, nil)
	} else {
		own.seen = samples
	}
	own.keys = m.Plan.Keys(own.keys, own.seen)
	own.tables = network.Grow(own.tables, len(own.keys))
	return probe.ReadOccurrences(ctx, m.Plan, m.Rows, own.seen, own.keys, own.tables)
}

// measure overwrites the reads of a table of counts. Their gradients are those of the numbers that the fields compute from them.
func (c *counters) measure(ctx context.Context, m *full, own *measurer, b *dataset.Batch, into *reads) error {
	byRecord, err := c.gradients(ctx, m, b, own.dColumns)
	if err != nil {
		return err
	}
	width := len(c.diagonal)
	counts := own.counters[c.table-len(m.Plan.Tables)].Values[embedding.CounterWidth:] // the first row is the total
	into.classes, into.gradients = into.classes[:0], into.gradients[:0]
	for i := range b.N {
		entry := i*b.Fields + c.statistics[0].Field
		for _, weight := range b.Weights[b.Offsets[entry]:b.Offsets[entry+1]] {
			into.classes = append(into.classes, tallyOf(counts[len(into.classes)*embedding.CounterWidth:]).class())
			into.gradients = append(into.gradients, byRecord[i*width:][:width]...)
			kernel.Scale(weight, into.gradients[len(into.gradients)-width:])
		}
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

func zerosLike(all [][]float32) (zeros [][]float32) {
	for _, v := range all {
		zeros = append(zeros, make([]float32, len(v)))
	}
	return zeros
}
