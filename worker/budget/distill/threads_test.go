package distill

import (
	"reflect"
	"runtime"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

func TestCutsHaveTheSameBitsWithAnyNumberOfThreads(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, network := range [][2]string{{deep + "deepfm", ""}, {deep + "dnn, history: din", ""}, {deep + "ple", tasks}} {
		chain := func(threads int) (dense [][]float32, losses []float64) {
			runtime.GOMAXPROCS(threads)
			teacher := teacherOf(t, network[0], network[1])
			n := must(teacher.Supernet())
			for seed, kind := range []byte{frontier.Layers, frontier.Dimensions, frontier.Fields} {
				n = must(teacher.Cut(t.Context(), n, kind, uint64(seed)))
				losses = append(losses, teacher.Loss(n))
			}
			return slices.Concat(n.Dense, n.Maps), losses
		}
		wantDense, wantLosses := chain(1)
		if dense, losses := chain(16); !reflect.DeepEqual(dense, wantDense) || !slices.Equal(losses, wantLosses) {
			t.Errorf("%s: 16 threads give the losses %v, and one gives %v, or the weights differ", network[0], losses, wantLosses)
		}
	}
}

// A model without statistics and sequences looks up the records as they are. The next model must not write into those.
func TestReusingABatchLeavesEarlierRecordsAlone(t *testing.T) {
	expanding := teacherOf(t, deep+"deepfm", "")
	plain := *expanding
	plain.Model = new(*expanding.Model)
	j := must(job.FromJSON(expanding.Job.JSON()))
	j.Spec.Data.Fields = j.Spec.Data.Fields[:4]
	plain.Plan = must(j.Embedding())
	records := &dataset.Batch{N: 1, Fields: 4, Offsets: []int32{0, 1, 2, 3, 4}, Weights: []float32{1, 1, 1, 1}}
	records.Keys = append(slices.Grow(records.Keys, 1<<16), 1, 2, 3, 4)
	want, b := slices.Clone(records.Keys), &batch{Batch: records}
	plain.index(b)
	b.Batch = expanding.lessons[0].Batch
	expanding.index(b)
	if !slices.Equal(records.Keys, want) || !slices.Equal(b.seen.Keys, expanding.lessons[0].seen.Keys) {
		t.Errorf("the earlier records have the keys %v, or the later ones are not those of a new batch", records.Keys)
	}
}
