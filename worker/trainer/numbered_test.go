package trainer_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/fathom-train/fathom/worker/trainer"
)

const mixedRecords = 30_000

// mixedLog writes records with every kind of field that can be numbered before the first step, and returns the job's settings.
func mixedLog(t *testing.T) []string {
	dir, r := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	users := rand.NewZipf(r, 1.1, 1, 100_000)
	var text strings.Builder
	text.WriteString("label,user,price,age,city,tags,weight\n")
	for range mixedRecords {
		price := fmt.Sprint(r.IntN(500))
		if r.IntN(10) == 0 {
			price = ""
		}
		tags := []string{fmt.Sprint("a", users.Uint64()), fmt.Sprint("b", r.IntN(5))}[:1+r.IntN(2)]
		fmt.Fprintf(&text, "%d,u%d,%s,%.3f,c%d,%s,%d\n", r.IntN(2), users.Uint64(), price, r.NormFloat64(), r.IntN(9), strings.Join(tags, "|"), 1+r.IntN(3))
	}
	if err := os.WriteFile(filepath.Join(dir, "train.csv"), []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{fmt.Sprintf("spec.data={format: csv, root: %q, train: [train.csv]}", dir), "spec.model.batch_norm=false", "spec.train.batch_size=2048"}
}

// trainCounted counts first if the job says so, and trains with a Trainer for each list of lanes. It returns the model's hash,
// and the fewest records that a Trainer has numbered.
func trainCounted(t *testing.T, sets []string, lanes [][]int, cached bool) (hash string, numbered int64) {
	c := newCluster(t, parse(t, sets...), 2)
	cfg := trainer.Config{Job: c.job, Run: run, Data: c.data, Client: c.client, Factor: 1}
	counting, err := c.data.NewCounting(c.job)
	if counting != nil {
		cfg.Frequent, err = counting.Alone(t.Context())
	}
	if err != nil || (counting != nil) != c.job.Spec.Embedding.CountFirst {
		t.Fatalf("%v: the counting is %v, %v", sets, counting, err)
	}
	var g errgroup.Group
	var caches []*trainer.Cache
	for _, own := range lanes {
		if cached {
			cfg.Cache = new(trainer.Cache)
			caches = append(caches, cfg.Cache)
		}
		tr, err := trainer.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		g.Go(func() error { return tr.Train(t.Context(), own, c.steps(), nil) })
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	for i, cache := range caches {
		if kept := cache.KeptRecords(); i == 0 || kept < numbered {
			numbered = kept
		}
	}
	return c.hash(), numbered
}

func TestNumberedRecordsGiveTheModelOfDecodedOnes(t *testing.T) {
	t.Parallel()
	const (
		price, age = "{name: price, type: numeric, transform: quantile, bins: 8}", "{name: age, type: numeric, transform: standard}"
		single     = "spec.data.fields=[" + price + ", {name: user}, {name: city}, {name: years, column: age, type: numeric, transform: quantile}]"
		mixed      = `spec.data.fields=[{name: user}, {name: tags, separator: "|"}, ` + price + ", " + age + ", {name: pair, cross: [user, price], bins: 2}]"
	)
	base := mixedLog(t)
	countFirst := []string{"spec.embedding.min_count=3", "spec.embedding.count_first=true"}
	fewEpochs := []string{"spec.train.optimizer={version: 3, learning_rate: 0.02}", "spec.model.field_scales=true", "spec.model.center_gradients=true"}
	for _, more := range [][]string{
		{single, "spec.train.epochs=1"},
		{mixed, "spec.data.weight=weight", "spec.embedding.min_count=3"},
		{single, "spec.embedding={method: hash, buckets: 50}", "spec.data.dense=[{name: size, column: age}]"},
		slices.Concat([]string{single, "spec.train.epochs=1"}, countFirst, fewEpochs),
		slices.Concat([]string{mixed, "spec.data.shuffle_window_rows=1024", "spec.data.shuffle_version=2"}, countFirst, fewEpochs),
	} {
		sets := slices.Concat(base, more)
		want, _ := trainCounted(t, sets, [][]int{{0, 1, 2, 3}}, false)
		for _, lanes := range [][][]int{{{0, 1, 2, 3}}, {{0}, {1, 2, 3}}} {
			got, numbered := trainCounted(t, sets, lanes, true)
			if got != want || numbered < mixedRecords/4 {
				t.Errorf("%v, lanes %v: %d records are numbered and give %s, want %s", more, lanes, numbered, got, want)
			}
		}
		if got, numbered := trainCounted(t, append(sets, "spec.data.cache_bytes=1048576"), [][]int{{0, 1, 2, 3}}, true); got != want || numbered > 0 {
			t.Errorf("%v: a small cache has %d records and gives %s, want none and %s", more, numbered, got, want)
		}
	}
}
