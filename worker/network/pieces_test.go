package network

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
)

// laneOf returns the loss and all gradients of a lane of n samples.
func laneOf(t *testing.T, model string, n int, inPieces bool) (loss float64, grads []float32) {
	t.Helper()
	j, err := job.Parse("bench.yaml", []byte(benchJob), []string{"spec.model=" + model, "spec.train.positive_weight=3"})
	if err != nil {
		t.Fatal(err)
	}
	tr := benchNetwork(t, j)
	if tr.separate == nil {
		t.Fatalf("%s does not go in pieces", model)
	}
	if !inPieces {
		tr.separate, tr.lines = nil, nil
	}
	return computed(t, tr, n)
}

func computed(t *testing.T, tr *Network, n int) (loss float64, grads []float32) {
	t.Helper()
	s := &Slot{DDense: tr.NewDense(), Dense: tr.NewDense(), Step: 1, BatchSize: int64(n)}
	s.Data = benchBatches(1, n)[0]
	tr.Find(s)
	if err := benchCluster(t, tr.cfg.Job).Pull(context.Background(), 0, s.Request(), s.Dense); err != nil {
		t.Fatal(err)
	}
	tr.PrepareTraining(s)
	if tr.lines != nil {
		s.Data.Offsets = nil // as from the cache
	}
	if err := tr.Compute(context.Background(), s); err != nil {
		t.Fatal(err)
	}
	if err := tr.SumRows(context.Background(), s); err != nil {
		t.Fatal(err)
	}
	return s.LossSum, slices.Concat(append(s.DDense, s.tables[0].grads)...)
}

func TestLaneInPiecesHasTheBitsOfTheWhole(t *testing.T) {
	const attention = "embedding_dim: 8, attention_layers: 2, attention_dim: 12, heads: 2, "
	for _, model := range []string{
		"{name: lr}", "{name: fm, embedding_dim: 16}", "{name: fm, embedding_dim: 10}", "{name: fm, embedding_dim: 1}", "{name: fm, embedding_dim: 35}",
		"{name: deepfm, embedding_dim: 10, hidden: [37, 16], batch_norm: false, dropout: 0.2}",
		"{name: autoint, " + attention + "wide: true}", "{name: autoint, " + attention + "layer_norm: true, scale: true}",
		"{name: autoint, " + attention + "layer_norm: true, norm_placement: peri, residual: false}",
	} {
		for _, n := range []int{1, 15, 16, 17, 133, 509} {
			whole, want := laneOf(t, model, n, false)
			loss, got := laneOf(t, model, n, true)
			context := fmt.Sprintf("%s, %d samples", model, n)
			if math.Abs(loss-whole) > 1e-12*whole {
				t.Errorf("%s: the loss is %v in pieces, %v as a whole", context, loss, whole)
			}
			for i := range want {
				if math.Float32bits(got[i]) != math.Float32bits(want[i]) {
					t.Fatalf("%s: gradient %d is %v in pieces, %v as a whole", context, i, got[i], want[i])
				}
			}
		}
	}
}

// It is not parallel, because the number of threads belongs to the process.
func TestThreadsOfALaneKeepItsBits(t *testing.T) {
	defer parallel.SetThreads(1)
	for _, c := range []struct{ norm, compute string }{{"true", "f32"}, {"false", "f32"}, {"true", "int8"}} {
		j, err := job.Parse("bench.yaml", []byte(benchJob), []string{"spec.train.compute=" + c.compute,
			"spec.model={name: deepfm, embedding_dim: 18, hidden: [133], dropout: 0.2, batch_norm: " + c.norm + "}"})
		if err != nil {
			t.Fatal(err)
		}
		lane := func(threads int) []float32 {
			parallel.SetThreads(threads)
			tr := benchNetwork(t, j)
			tr.separate = nil
			if threads == 1 {
				tr.lines = nil
			}
			_, grads := computed(t, tr, 777)
			return grads
		}
		if !slices.Equal(lane(5), lane(1)) {
			t.Errorf("%+v: five threads give other gradients than one without an index", c)
		}
	}
}

// teamLane returns the gradients of a lane that so many threads compute, and the number of its parts.
func teamLane(t *testing.T, sets []string, n, threads int, whole bool) (grads []float32, parts int) {
	t.Helper()
	j, err := job.Parse("bench.yaml", []byte(benchJob), sets)
	if err != nil {
		t.Fatal(err)
	}
	tr := benchNetwork(t, j)
	if whole {
		tr.separate, tr.lines = nil, nil
	}
	if err := tr.DivideLanes(threads); err != nil {
		t.Fatal(err)
	}
	computed(t, tr, n/2) // nothing of an earlier lane may remain
	_, grads = computed(t, tr, n)
	return grads, len(tr.parts)
}

func TestALaneHasTheSameBitsOnAnyNumberOfThreads(t *testing.T) {
	const deep = "spec.model={name: deepfm, embedding_dim: 18, hidden: [133, 16], batch_norm: false, dropout: 0.2}"
	for _, c := range []struct {
		sets    []string
		divides bool
	}{
		{[]string{deep, "spec.train.positive_weight=3"}, true},
		{[]string{deep, "spec.train.compute=int8"}, true},
		{[]string{deep, "spec.model.field_scales=true", "spec.model.center_gradients=true"}, true},
		{[]string{"spec.model={name: lr}"}, true},
		{[]string{"spec.model={name: fm, embedding_dim: 35}"}, true},
		{[]string{"spec.model={name: dnn, embedding_dim: 4, hidden: [64], batch_norm: false}"}, true},
		{[]string{"spec.model={name: autoint, embedding_dim: 4, attention_layers: 1}"}, false},
	} {
		for _, n := range []int{2, 199, 777} {
			want, _ := teamLane(t, c.sets, n, 1, true)
			for _, threads := range []int{1, 2, 7} {
				got, parts := teamLane(t, c.sets, n, threads, false)
				if divided := parts > 1; divided != (c.divides && threads > 1) {
					t.Fatalf("%v: %d threads divide a lane into %d parts", c.sets, threads, parts)
				}
				if !slices.EqualFunc(got, want, func(a, b float32) bool { return math.Float32bits(a) == math.Float32bits(b) }) {
					t.Errorf("%v: %d threads give %d samples other gradients than the whole lane has", c.sets, threads, n)
				}
			}
		}
	}
}
