package budget

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/trained/probe"
	"github.com/fathom-train/fathom/worker/untrained"
)

func TestTheJudgedKeysIncludeTheCatalog(t *testing.T) {
	ctx, root := t.Context(), t.TempDir()
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	choices, items := []byte("user,item\n"), []byte("item\n")
	for i := range 200 {
		choices, items = fmt.Appendf(choices, "u%d,i%d\n", i%9, i%20), fmt.Appendf(items, "i%d\n", i)
	}
	must(os.WriteFile(filepath.Join(root, "train.csv"), choices, 0o600), os.WriteFile(filepath.Join(root, "items.csv"), items, 0o600))
	j, err := job.Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: towers}, spec: {defaults: none, 
data: {format: csv, train: [train.csv], catalog: [items.csv], fields: [{name: user}, {name: item}], tasks: [{name: next, type: retrieval, item: [item]}]}}}`),
		[]string{"spec.data.root=" + root})
	must(err)
	records, _, err := samplesOf(j, dataPlace{root: root}).records(ctx, probedRecords)
	must(err)
	_, err = untrained.Write(ctx, filepath.Join(root, "model"), j, slices.Values(records.Pieces))
	must(err)
	m, err := openArtifact(ctx, filepath.Join(root, "model"), dataPlace{root: root})
	must(err)
	defer m.close()
	judged, err := m.judgedKeys(ctx)
	must(err)
	read := make(recorder, len(judged))
	_, err = probe.ScoreOf(ctx, m.Job, read, m.Dense, records.Pieces)
	must(err)
	for table, keys := range read {
		set := newKeySet(judged[table])
		if keys = distinct(keys); len(keys) < 200 || slices.ContainsFunc(keys, func(k shard.Key) bool { return set.find(k) < 0 }) {
			t.Errorf("scoring reads %d keys of table %d, and %d are listed", len(keys), table, len(judged[table]))
		}
	}
}

func TestASummaryDoesNotDependOnOrderOrRanges(t *testing.T) {
	plan := &embedding.Plan{Tables: make([]embedding.Table, 1)}
	var keys []shard.Key
	for i := range uint64(30 * stratumRows) {
		keys = append(keys, shard.Key(random.Word(1, i)))
	}
	frequency := func(k shard.Key) float32 { return 1 / float32(1+k%1000) }
	of := func(keys []shard.Key) *summary {
		s := newSummary()
		for _, k := range keys {
			s.add(plan, 0, k, nil, frequency(k))
		}
		s.complete()
		return s
	}
	whole, merged, sums := of(keys), newSummary(), map[int]float64{}
	slices.Sort(keys)
	for some := range slices.Chunk(keys, 7001) {
		merged.merge(of(some))
	}
	least := map[int][]shard.Key{}
	for _, k := range keys {
		class := octave(frequency(k))
		sums[class] += float64(frequency(k))
		if len(least[class]) < stratumRows {
			least[class] = append(least[class], k)
		}
	}
	for class, want := range least {
		for _, s := range []*summary{whole, merged} {
			if !slices.Equal(s.Strata[class].Keys, want) || s.frequency(class) != sums[class] || s.Rows != int64(len(keys)) {
				t.Errorf("class %d has %d keys and the frequency %v, want %d and %v", class, len(s.Strata[class].Keys), s.frequency(class), len(want), sums[class])
			}
		}
	}
}
