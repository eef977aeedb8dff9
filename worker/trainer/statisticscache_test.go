package trainer_test

import (
	"testing"

	"github.com/fathom-train/fathom/worker/trainer"
)

func TestCachedStatisticsGiveTheSameModel(t *testing.T) {
	t.Parallel()
	sets, _, _ := shops(t)
	const epochs = 5
	// train makes a Trainer for every epoch, as a worker does.
	train := func(cache *trainer.StatisticsCache, more ...string) string {
		c := newCluster(t, parse(t, append(append(sets, shopStatistics, "spec.train.epochs=5"), more...)...), 2)
		for epoch := range uint64(epochs) {
			tr, err := trainer.New(trainer.Config{Job: c.job, Run: run, Data: c.data, Client: c.client, Factor: 1, Statistics: cache})
			if err == nil {
				err = tr.Train(t.Context(), []int{0, 1, 2, 3}, (epoch+1)*c.steps()/epochs, nil)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		return c.hash()
	}
	for _, more := range [][]string{
		{"spec.train.pipeline_depth=0"},
		{"spec.train.pipeline_depth=3"},
		{"spec.train.pipeline_depth=2", "spec.train.batch_size=6000"},
		{"spec.data.shuffle_window_rows=1024", "spec.data.shuffle_version=2"},
		{"spec.data.negative_rate=0.5", "spec.embedding.min_count=3"},
		{"spec.embedding.expire_steps=3"},
	} {
		if got, want := train(new(trainer.StatisticsCache), more...), train(nil, more...); got != want {
			t.Errorf("%v: the model is %s with the cache and %s without", more, got, want)
		}
	}
	// All runs of these tests have one number, so the statistics of other records show that the cache is read.
	stale := new(trainer.StatisticsCache)
	train(stale)
	if other := "spec.data.train=[test.csv]"; train(stale, other) == train(nil, other) {
		t.Error("the cache is not used")
	}
}
