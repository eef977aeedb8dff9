package trainer_test

import (
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/worker/trainer"
)

// With a min_count, most shops get a row, some values of noise do, and no id does.
const shopIDs = "spec.data.fields=[{name: shop}, {name: noise}, {name: id}]"

// The tags are a history, and share their rows with the shops.
const shopHistories = `spec.data.fields=[{name: shop}, {name: noise}, {name: tags, separator: "|", sequence: seen, share: shop}]`

// epochsWith returns the validations and the hash of a training. It makes a Trainer for every epoch, as a worker does.
func epochsWith(t *testing.T, cache *trainer.Cache, sets []string) (outcome string, c *cluster) {
	const epochs = 5
	c = newCluster(t, parse(t, slices.Concat(sets, []string{"spec.train.epochs=5", "spec.data.valid=[test.csv]"})...), 2)
	valid, _ := c.data.Split("valid")
	for epoch := range uint64(epochs) {
		last := (epoch + 1) * c.steps() / epochs
		tr, err := trainer.New(trainer.Config{Job: c.job, Run: run, Data: c.data, Client: c.client, Factor: 1, Cache: cache})
		if err == nil {
			err = tr.Train(t.Context(), []int{0, 1, 2, 3}, last, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		scores, err := tr.Evaluate(t.Context(), "valid", last, 0, valid.Rows())
		if err != nil {
			t.Fatal(err)
		}
		outcome += fmt.Sprint(crc32.ChecksumIEEE(scores.Append(nil)), " ")
	}
	return outcome + c.hash(), c
}

func TestCachedRecordsGiveTheSameModel(t *testing.T) {
	t.Parallel()
	sets, _, _ := shops(t)
	for _, more := range [][]string{
		{shopStatistics, "spec.train.pipeline_depth=0"},
		{shopStatistics, "spec.train.pipeline_depth=3"},
		{shopStatistics, "spec.train.pipeline_depth=2", "spec.train.batch_size=6000"},
		{shopStatistics, "spec.data.shuffle_window_rows=1024", "spec.data.shuffle_version=2"},
		{shopStatistics, "spec.data.negative_rate=0.5", "spec.embedding.min_count=3"},
		{shopStatistics, "spec.embedding.expire_steps=3"},
		{shopHistories},
		{shopHistories, "spec.model={name: deepfm, history: din, embedding_dim: 20, hidden: [4]}", "spec.embedding.min_count=9"},
		{shopIDs, "spec.embedding.min_count=9"},
		{shopIDs, "spec.embedding.min_count=9", "spec.train.pipeline_depth=0", "spec.train.batch_size=128"},
		{shopIDs, "spec.embedding.min_count=3", "spec.train.pipeline_depth=3"},
		{shopIDs, "spec.embedding.min_count=4", "spec.embedding.tables=shared"},
		{shopIDs, "spec.embedding.min_count=4", "spec.embedding.expire_steps=9"},
	} {
		cache := new(trainer.Cache)
		got, c := epochsWith(t, cache, slices.Concat(sets, more))
		want, _ := epochsWith(t, nil, slices.Concat(sets, more))
		if got != want {
			t.Errorf("%v: the training gives %s with the cache and %s without", more, got, want)
		}
		train, _ := c.data.Split("train")
		valid, _ := c.data.Split("valid")
		all := train.Rows() + valid.Rows()
		if c.job.Spec.Embedding.ExpireSteps > 0 && more[0] == shopStatistics {
			all = 0
		}
		// A lane is kept whenever it was read from the data, so few records may have been.
		if kept := cache.KeptRecords(); kept < all || kept > 3*all {
			t.Errorf("%v: %d records were indexed and kept, of %d", more, kept, all)
		}
	}
}

func TestTheModelDoesNotDependOnWhatFitsIntoTheCache(t *testing.T) {
	t.Parallel()
	sets, _, _ := shops(t)
	sets = append(sets, shopStatistics, "spec.embedding.min_count=5")
	want, _ := epochsWith(t, nil, sets)
	kept := map[int64]bool{}
	for bytes := 1 << 20; bytes < 5<<20; bytes += bytes / 3 {
		cache := new(trainer.Cache)
		got, _ := epochsWith(t, cache, append(sets, fmt.Sprint("spec.data.cache_bytes=", bytes)))
		if got != want {
			t.Errorf("a cache of %d bytes gives %s, want %s", bytes, got, want)
		}
		kept[cache.KeptRecords()] = true
	}
	if !kept[0] || len(kept) < 2 {
		t.Errorf("the caches have kept %v records, want none in the small ones and some in the large ones", kept)
	}
}

func TestHistoriesAreTheSameWithoutAnIndex(t *testing.T) {
	t.Parallel()
	sets, _, _ := shops(t)
	for _, model := range []string{"{name: fm}", "{name: deepfm, history: din, embedding_dim: 1, hidden: [4]}", "{name: deepfm, history: din, embedding_dim: 20, hidden: [4]}"} {
		hash := func(indexed bool) string {
			more := []string{shopHistories, "spec.model=" + model, "spec.embedding.min_count=9", "spec.train.lanes=1", "spec.cluster.workers=1"}
			c := newCluster(t, parse(t, slices.Concat(sets, more)...), 2)
			tr, err := trainer.New(trainer.Config{Job: c.job, Run: run, Data: c.data, Client: c.client, Factor: 1})
			if err != nil {
				t.Fatal(err)
			}
			if !indexed && !tr.DropIndex(t) {
				t.Fatalf("%s has no index", model)
			}
			if err := tr.Train(t.Context(), []int{0}, c.steps(), nil); err != nil {
				t.Fatal(err)
			}
			return c.hash()
		}
		if with, without := hash(true), hash(false); with != without {
			t.Errorf("%s: the model is %s with an index and %s without", model, with, without)
		}
	}
}
