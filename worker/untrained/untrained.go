// Package untrained writes exported models that nobody has trained: their weights are random, for
// tests, and for measurements of programs that only read them.
package untrained

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"iter"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/trained"
)

// Write writes a model of the job to dir, with rows for all values of the batches.
func Write(ctx context.Context, dir string, j *job.Job, batches iter.Seq[*dataset.Batch]) (*artifact.Manifest, error) {
	plan, err := j.Embedding()
	if err != nil {
		return nil, err
	}
	tables, err := j.StoredTables()
	if err != nil {
		return nil, err
	}
	w := &weights{seed: j.Spec.Train.Seed, schema: fsm.Schema{Seed: j.Spec.Train.Seed}, keys: make([][]shard.Key, len(tables))}
	for i, of := range tables {
		s := table.Schema{ID: of.ID, Name: of.Name}
		for _, c := range of.Columns {
			s.Columns = append(s.Columns, table.Column{Name: c.Name, Width: c.Width, Init: c.Init, Optimizer: c.Optimizer})
		}
		w.schema.Tables = append(w.schema.Tables, s)
		if i < len(plan.Tables) && plan.Tables[i].OOV {
			w.keys[i] = append(w.keys[i], embedding.OOVKey)
		}
	}
	var read [][]shard.Key
	var seen embedding.Samples
	for b := range batches {
		s := embedding.Samples{N: b.N, Keys: b.Keys, Weights: b.Weights, Offsets: b.Offsets}
		plan.Expand(&seen, s)
		read = plan.Keys(read, seen)
		for i, keys := range slices.Concat(read, plan.CounterKeys(nil, s)) {
			slices.Sort(keys)
			w.keys[i] = append(w.keys[i], slices.Compact(keys)...)
		}
	}
	about, err := trained.About(j, nil, w.schema.Tables, 0)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(about.Job)
	about.StateHash = hex.EncodeToString(sum[:16])
	net, err := j.Network()
	if err != nil {
		return nil, err
	}
	w.dense = append(net.Params(), j.SelectorParams()...)
	return artifact.Write(ctx, dir, about, w)
}

// weights is a model as the export reads it.
type weights struct {
	seed   uint64
	schema fsm.Schema
	keys   [][]shard.Key // by table
	dense  []model.Param
}

// Head implements artifact.Source.
func (w *weights) Head(context.Context) (artifact.Head, error) {
	return artifact.Head{Version: 1, Schema: w.schema}, nil
}

// Shards implements artifact.Source.
func (w *weights) Shards() int { return 1 }

// rowsAtOnce is how many rows are handed over at a time.
const rowsAtOnce = 4096

// Read implements artifact.Source.
func (w *weights) Read(_ context.Context, _ int, rows func(int, []shard.Key, []float32) error, dense func(uint16, []float32) error) error {
	init := random.Init{Kind: "uniform", Scale: 0.1}
	for i, s := range w.schema.Tables {
		slices.Sort(w.keys[i])
		width := s.Width()
		values := make([]float32, rowsAtOnce*width)
		for keys := range slices.Chunk(slices.Compact(w.keys[i]), rowsAtOnce) {
			for at, k := range keys {
				init.Fill(values[at*width:(at+1)*width], random.Stream(w.seed, random.InitRow, 1, uint64(i), uint64(k)))
			}
			for at := 0; s.Sums() && at < len(keys)*width; at++ {
				values[at] = float32(int(max(0, 100*values[at]))) // counts are whole and not negative
			}
			if err := rows(i, keys, values[:len(keys)*width]); err != nil {
				return err
			}
		}
	}
	for id, p := range w.dense {
		values := make([]float32, p.Size())
		p.Init.Fill(values, random.Stream(w.seed, random.InitDense, 1, uint64(id), 0))
		if p.Kind == model.Weight && p.Init.Kind == "" { // biases, which begin with 0
			init.Fill(values, random.Stream(w.seed, random.InitDense, 2, uint64(id), 0))
		}
		if err := dense(uint16(id), values); err != nil {
			return err
		}
	}
	return nil
}
