package network

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sort"
	"sync"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// benchJob has the shape of the public comparison: 39 fields, a million ids,
// batches of 4096, embeddings of 16, no dropout and no normalisation.
const benchJob = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: bench}
spec:
  defaults: none
  data:
    format: synthetic
    synthetic: {train_rows: 40960, valid_rows: 100, test_rows: 100, numeric: 13, categorical: 26, vocabulary: 1000, seed: 3}
  model: {name: deepfm, embedding_dim: 16, hidden: [400, 400, 400]}
  train:
    epochs: 1
    batch_size: 4096
    lanes: 4
    seed: 11
    optimizer: {name: lamb, learning_rate: 0.001, trust_floor: 0.1}
    embedding_init: {kind: normal, scale: 0.01}
`

// benchVocabulary is the number of ids of every field: a million together.
func benchVocabulary() []int {
	sizes := make([]int, 13, 39)
	for i := range sizes {
		sizes[i] = 64
	}
	sizes = append(sizes, 300000, 250000, 150000, 100000, 80000, 40000, 30000, 15000, 10000, 8000, 5000, 4000, 2000,
		1000, 600, 300, 100, 100, 50, 30, 20, 15, 10, 5, 4, 3)
	for _, n := range sizes {
		sizes[13] -= n
	}
	sizes[13] += 1000000
	return sizes
}

// zipf draws from 1, 2, ... n with a probability falling as the power 1.05. It has the sum of
// the weights up to each.
type zipf []float64

func newZipf(n int) zipf { return weightSums()[:n] }

// weightSums are those of the largest vocabulary, which begin with those of the others.
var weightSums = sync.OnceValue(func() zipf {
	z, sum := make(zipf, slices.Max(benchVocabulary())), 0.0
	for i := range z {
		sum += math.Pow(float64(i+1), -1.05)
		z[i] = sum
	}
	return z
})

func (z zipf) draw(u float64) int {
	return min(sort.SearchFloat64s(z, u*z[len(z)-1]), len(z)-1)
}

// benchBatches draws lanes of n samples each.
func benchBatches(count, n int) []dataset.Batch {
	sizes := benchVocabulary()
	batches := make([]dataset.Batch, count)
	for i := range batches {
		b := &batches[i]
		b.N, b.Fields = n, len(sizes)
		b.Keys, b.Labels = make([]shard.Key, n*b.Fields), make([]float32, n)
		b.Offsets = make([]int32, n*b.Fields+1)
		for o := range b.Offsets {
			b.Offsets[o] = int32(o)
		}
		b.Weights = make([]float32, n*b.Fields)
		for o := range b.Weights {
			b.Weights[o] = 1
		}
		for s := range b.Labels {
			if random.Unit(random.Word(uint64(i), uint64(s))) < 0.25 {
				b.Labels[s] = 1
			}
		}
	}
	for f, size := range sizes {
		z, h := newZipf(size), shard.NewHasher(fmt.Sprint("field", f))
		for i := range batches {
			b := &batches[i]
			stream := random.Stream(1, random.Synth, uint64(f), uint64(i), uint64(n))
			for s := range n {
				b.Keys[s*b.Fields+f] = h.Int(int64(z.draw(random.Unit64(random.Word(stream, uint64(s))))))
			}
		}
	}
	return batches
}

// benchCluster is one shard in this process that holds the whole model of j.
func benchCluster(b testing.TB, j *job.Job) *client.Client {
	b.Helper()
	tables, err := j.Tables()
	if err != nil {
		b.Fatal(err)
	}
	dense, err := j.Dense()
	if err != nil {
		b.Fatal(err)
	}
	whole := shard.Even(1).Shards[0]
	schema := fsm.Schema{Job: "bench", Run: 1, Seed: 7, Lanes: j.Spec.Train.Lanes,
		PreImages: j.PreImages(), PipelineDepth: j.Depth(), Async: j.Async()}
	for _, tb := range tables {
		st := table.Schema{ID: tb.ID, Name: tb.Name}
		for _, col := range tb.Columns {
			st.Columns = append(st.Columns, table.Column{Name: col.Name, Width: col.Width, Init: col.Init, Optimizer: col.Optimizer})
		}
		schema.Tables = append(schema.Tables, st)
	}
	route := client.Route{Shard: whole.ID, Range: whole.Range}
	for _, d := range dense {
		schema.Dense = append(schema.Dense, fsm.DenseTensor{ID: d.ID, Name: d.Name, Size: d.Size, Init: d.Init, Optimizer: d.Optimizer})
		route.Dense = append(route.Dense, d.ID)
	}
	body, err := fsm.MarshalSchema(schema)
	if err != nil {
		b.Fatal(err)
	}
	state := fsm.New()
	b.Cleanup(state.Close)
	if r := state.Apply(1, wire.AppendConfigure(nil, body)); r.Err != nil {
		b.Fatal(r.Err)
	}
	return client.NewLocal(1, []client.Route{route}, []*fsm.State{state})
}

// benchNetwork makes a network that is given its samples.
func benchNetwork(b testing.TB, j *job.Job) *Network {
	b.Helper()
	net, err := j.Network()
	if err != nil {
		b.Fatal(err)
	}
	if err := model.SetCompute(net, j.Spec.Model.Name, j.Spec.Train.Compute); err != nil {
		b.Fatal(err)
	}
	names := make([]embedding.FieldName, len(benchVocabulary()))
	plan, err := embedding.New(j.Spec.Embedding, net.Columns(), names)
	if err != nil {
		b.Fatal(err)
	}
	t := &Network{cfg: Config{Job: j}, model: net, Head: j.Head(), columns: net.Columns(), Plan: plan, plain: plan.Plain()}
	for _, p := range net.Params() {
		t.sizes = append(t.sizes, p.Size())
	}
	t.lines = newLines(t.columns, t.Plan)
	t.separate, _ = net.(model.Separate)
	t.input, t.dInput = make([][]float32, len(t.columns)), make([][]float32, len(t.columns))
	return t
}

func TestComputeDoesNotAllocateOnceWarm(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates")
	}
	for _, m := range []string{
		"{name: deepfm, embedding_dim: 16, hidden: [32, 32], batch_norm: true, dropout: 0.2}", "{name: fm, embedding_dim: 16}",
		"{name: autoint, embedding_dim: 16, attention_layers: 2, attention_dim: 16, heads: 2, layer_norm: true, wide: true}",
	} {
		j, err := job.Parse("bench.yaml", []byte(benchJob), []string{"spec.model=" + m})
		if err != nil {
			t.Fatal(err)
		}
		tr := benchNetwork(t, j)
		batches := benchBatches(2, 50)
		s := &Slot{DDense: tr.NewDense(), Dense: tr.NewDense(), Step: 1, BatchSize: 50}
		s.Data = batches[0]
		tr.Find(s)
		if err := benchCluster(t, j).Pull(context.Background(), 0, s.Request(), s.Dense); err != nil {
			t.Fatal(err)
		}
		group := []*Slot{s}
		step := func() {
			tr.Find(group...)
			tr.PrepareTraining(group...)
			if err := cmp.Or(tr.Compute(context.Background(), s), tr.SumRows(context.Background(), group...)); err != nil {
				t.Fatal(err)
			}
		}
		step()
		if n := testing.AllocsPerRun(10, step); n != 0 {
			t.Errorf("%s: %v allocations per lane, want 0", m, n)
		}
	}
}
