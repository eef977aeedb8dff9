package trainer_test

import (
	"testing"
	"time"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/network"
	"github.com/fathom-train/fathom/worker/trainer"
)

// It is not parallel, because the number of threads belongs to the process.
func TestLanesSideBySideAndRelaysKeepTheModel(t *testing.T) {
	defer parallel.SetThreads(1)
	for _, sets := range [][]string{
		{},
		{"spec.train.transfer=bf16", "spec.train.clip_norm=0.5", "spec.model.hidden=[17, 7]"},
		{"spec.train.transfer=bf16-rows"},
		{"spec.train.pipeline_depth=0", "spec.embedding.precision=f16"},
		{"spec.train.pipeline_depth=3", "spec.model={name: autoint, embedding_dim: 4}"},
		{"spec.model.hidden=[8, 8, 8]", "spec.train.freeze={active: 1, every: 3}"},
		{"spec.search={strategy: dnis, budget: {fraction: 0.5}}"},
	} {
		sets = append(sets, "spec.train.lanes=11", "spec.train.batch_size=500")
		parallel.SetThreads(1)
		alone := newCluster(t, parse(t, sets...), 1)
		alone.trainAll(t, [][]int{{0}, {1}, {2}, {3}, {4}, {5}, {6}, {7}, {8}, {9}, {10}}, alone.steps())
		parallel.SetThreads(3)
		for _, relayed := range []bool{false, true} {
			c := newCluster(t, parse(t, sets...), 4)
			c.relayed = relayed
			c.trainAll(t, [][]int{{0, 1, 2, 3, 10}, {4, 5, 6, 7, 8}, {6, 9}}, c.steps())
			if c.hash() != alone.hash() {
				t.Errorf("%v, relayed %t: model hash %s, want %s", sets, relayed, c.hash(), alone.hash())
			}
		}
	}
}

// It is not parallel, because the number of threads belongs to the process.
func TestMoreThreadsThanLanesKeepTheModel(t *testing.T) {
	defer parallel.SetThreads(1)
	for _, extra := range []string{"spec.train.pipeline_depth=0", "spec.train.compute=bf16", "spec.embedding.min_count=3"} {
		sets := []string{extra, "spec.train.lanes=2", "spec.train.batch_size=1200", "spec.model.batch_norm=false"}
		var hashes []string
		for _, threads := range []int{1, 2, 9} {
			parallel.SetThreads(threads)
			c := newCluster(t, parse(t, sets...), 1)
			c.trainAll(t, [][]int{{0, 1}}, c.steps())
			hashes = append(hashes, c.hash())
		}
		if hashes[1] != hashes[0] || hashes[2] != hashes[0] {
			t.Errorf("%s: 1, 2 and 9 threads give the hashes %v", extra, hashes)
		}
	}
}

// Lane 0 is held in the middle of its computation until another lane of the same worker has been pushed.
func TestAWorkerComputesItsLanesAtOnce(t *testing.T) {
	parallel.SetThreads(2)
	defer parallel.SetThreads(1)
	c := newCluster(t, parse(t), 1)
	pushed := make(chan int, 2)
	tr, err := trainer.New(trainer.Config{Job: c.job, Run: run, Data: c.data, Client: c.client, Factor: 1, Fields: func(network.FieldMeasures) {
		select {
		case <-pushed:
		case <-time.After(time.Minute):
			t.Error("lane 2 waits for lane 0")
		}
	}})
	if err == nil {
		err = tr.Train(t.Context(), []int{0, 2}, 1, func(_ uint64, lane int, _ float64, _ int) { pushed <- lane })
	}
	if err != nil {
		t.Fatal(err)
	}
}
