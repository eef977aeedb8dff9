package network

import (
	"context"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset"
)

// withLists gives each field of each sample from one to the given number of values, drawn from that field in other samples.
func withLists(b dataset.Batch, most int, seed uint64) dataset.Batch {
	r := rand.New(rand.NewPCG(seed, 0))
	lists := dataset.Batch{N: b.N, Fields: b.Fields, Labels: b.Labels, Offsets: []int32{0}}
	for entry := range b.N * b.Fields {
		for range 1 + r.IntN(most) {
			lists.Keys = append(lists.Keys, b.Keys[r.IntN(b.N)*b.Fields+entry%b.Fields])
			lists.Weights = append(lists.Weights, r.Float32())
		}
		lists.Offsets = append(lists.Offsets, int32(len(lists.Keys)))
	}
	return lists
}

type rowGradient struct {
	count  uint32
	values []float32
}

// groupGradients returns what a group of lanes pushes for each key.
func groupGradients(t *testing.T, net *Network, lanes []dataset.Batch) map[shard.Key]rowGradient {
	t.Helper()
	var group []*Slot
	dense := net.NewDense()
	for _, b := range lanes {
		group = append(group, &Slot{Data: b, Dense: dense, DDense: net.NewDense(), Step: 1, Hi: int64(b.N), BatchSize: 1000})
	}
	net.Find(group...)
	if err := benchCluster(t, net.cfg.Job).Pull(context.Background(), 0, group[0].Request(), dense); err != nil {
		t.Fatal(err)
	}
	net.PrepareTraining(group...)
	for _, s := range slices.Backward(group) {
		if err := net.Compute(context.Background(), s); err != nil {
			t.Fatal(err)
		}
	}
	if err := net.SumRows(context.Background(), group...); err != nil {
		t.Fatal(err)
	}
	pushed := map[shard.Key]rowGradient{}
	for _, s := range group {
		rows := s.Gradients()[0]
		for i, k := range rows.Keys {
			pushed[k] = rowGradient{rows.Counts[i], rows.Values[i*rows.Width:][:rows.Width]}
		}
	}
	return pushed
}

// addByKey adds the gradients of two branches as a shard does: a key that only one of them has keeps its gradient.
func addByKey(a, b map[shard.Key]rowGradient) map[shard.Key]rowGradient {
	sum := maps.Clone(a)
	for k, g := range b {
		if before, ok := a[k]; ok {
			g = rowGradient{g.count + before.count, slices.Clone(g.values)}
			for i := range g.values {
				g.values[i] += before.values[i]
			}
		}
		sum[k] = g
	}
	return sum
}

// It is not parallel, because the number of threads belongs to the process.
func TestAGroupPushesTheSumOfItsLanes(t *testing.T) {
	defer parallel.SetThreads(1)
	for model, samples := range map[string][]int{
		"{name: lr}": {400, 1, 0, 380},
		"{name: deepfm, embedding_dim: 18, hidden: [8], batch_norm: false}": {200, 190, 210, 200},
	} {
		j, err := job.Parse("bench.yaml", []byte(benchJob), []string{"spec.model=" + model})
		if err != nil {
			t.Fatal(err)
		}
		var lanes []dataset.Batch
		var alone []map[shard.Key]rowGradient
		for i, n := range samples {
			lanes = append(lanes, withLists(benchBatches(1, n)[0], 2*fewKeys, uint64(i)))
			unindexed := benchNetwork(t, j)
			unindexed.separate, unindexed.lines = nil, nil
			alone = append(alone, groupGradients(t, unindexed, lanes[i:]))
		}
		want := addByKey(addByKey(alone[0], alone[1]), addByKey(alone[2], alone[3]))
		for _, threads := range []int{1, 3} {
			parallel.SetThreads(threads)
			same := maps.EqualFunc(groupGradients(t, benchNetwork(t, j), lanes), want, func(a, b rowGradient) bool {
				return a.count == b.count && slices.EqualFunc(a.values, b.values, func(x, y float32) bool { return math.Float32bits(x) == math.Float32bits(y) })
			})
			if !same {
				t.Errorf("%s on %d threads: the group pushes other keys, counts or gradients than its lanes without an index", model, threads)
			}
		}
	}
}

func TestKeysWithoutARowAreFoundAmongManyThatHaveOne(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 0))
	fields := &fieldTables{of: []int32{0, 1}}
	has := map[shard.Key]bool{}
	var values []value
	for range 3*keysTogether + 7 {
		v := value{shard.Key(r.Uint64()), r.Int32N(2)}
		values = append(values, v)
		if r.IntN(2) == 0 {
			has[v.key] = true
		}
	}
	known := &Frequent{[]keySet{newKeySet(slices.Collect(maps.Keys(has))), {}}} // nothing is known of the second table
	for i, got := range known.rowless(nil, values, fields) {
		if v := values[i]; got != (v.field == 0 && !has[v.key]) {
			t.Fatalf("value %d of field %d: rowless is %t, and it has a row: %t", i, v.field, got, has[v.key])
		}
	}
}

func BenchmarkFindGroup(b *testing.B) {
	j, err := job.Parse("bench.yaml", []byte(benchJob), nil)
	if err != nil {
		b.Fatal(err)
	}
	net := benchNetwork(b, j)
	var group []*Slot
	for i, batch := range benchBatches(groupLanesMax, 1024) {
		group = append(group, &Slot{Data: withLists(batch, 2, uint64(i))})
	}
	for b.Loop() {
		net.Find(group...)
	}
}
