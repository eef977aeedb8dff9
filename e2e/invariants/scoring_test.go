//go:build linux

package invariants

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/drawn"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/artifact/artifacttest"
	"github.com/fathom-train/fathom/worker/scoring"
)

// openModel maps the tables, while the servers of these tests have them in memory.
func openModel(t *testing.T, location string, catalog ...string) *scoring.Model {
	t.Helper()
	m, err := scoring.Open(t.Context(), location, &scoring.Options{Catalog: catalog, TableCache: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	return m
}

// goScores returns those of package scoring for typedRecords, with their timestamps as time.Time.
func goScores(t *testing.T, model string, records []map[string]any) (scores []float64) {
	t.Helper()
	records = slices.Clone(records)
	for i, r := range records {
		when, err := time.Parse(time.RFC3339, r["slot"].(string))
		if err != nil {
			t.Fatal(err)
		}
		records[i] = maps.Clone(r)
		records[i]["slot"] = when.In(time.FixedZone("", 7200))
	}
	m := openModel(t, model)
	predictions, err := m.Predict(t.Context(), records)
	if err != nil && strings.Contains(err.Error(), "trained on times without a zone") { // a model that reads their hour refuses an offset
		for _, r := range records {
			r["slot"] = r["slot"].(time.Time).UTC()
		}
		predictions, err = m.Predict(t.Context(), records)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range slices.Concat(predictions...) {
		scores = append(scores, float64(p))
	}
	return scores
}

// smallJob writes a job on drawn records. It returns a function that runs it with flags, and the file of the records.
func smallJob(t *testing.T) (run func(code int, flags ...string) (workdir, said string), data string) {
	data = process.WriteFile(t, "data.csv", drawn.Records(1, 300, 0))
	file := process.WriteFile(t, "job.yaml", `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: small}
spec:
  data: {format: csv, train: [`+data+`], label: clicked, fields: [{name: user}, {name: item}, {name: slot}]}
  model: {name: fm, embedding_dim: 4}
  train: {epochs: 1, batch_size: 64, lanes: 1}
  cluster: {workers: 1, ps: 1, shards: 1}
  checkpoint: {at_end: true}
`)
	return func(code int, flags ...string) (workdir, said string) {
		workdir = filepath.Join(t.TempDir(), "run")
		_, said = process.CLI(t, code, append([]string{"run", file, "--workdir", workdir, "--page", "off", "--insecure"}, flags...)...)
		return workdir, said
	}, data
}

func TestGoRecommendsAsTheCommandDoes(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	run, data := smallJob(t)
	items := "item,shelf\n"
	for i := range 40 {
		items += fmt.Sprintf("i%d,%d\n", i, i%3)
	}
	catalog := process.WriteFile(t, "items.csv", items)
	ranker, _ := run(0)
	towers, _ := run(0, "--set=spec.data.label=null", "--set=spec.model.name=two_tower", "--set=spec.data.catalog=["+catalog+"]",
		"--set=spec.data.tasks=[{name: next, type: retrieval, column: clicked, item: [item]}]",
		"--set=spec.data.fields[2]={name: seen, separator: '|', share: item, sequence: history}")
	m, users := openModel(t, towers, catalog), typedRecords(t, data)
	sameScores(t, "Go", goScores(t, towers, users), predict(t, towers, data), 0)
	for flags, q := range map[string]scoring.Query{
		"":                                      {},
		"-k 3 --exclude i1,i4 --filter shelf=1": {K: 3, Exclude: []string{"i1", "i4"}, Filter: map[string][]string{"shelf": {"1"}}},
		"--candidates 15 --rank " + ranker:      {Candidates: 15, Ranker: openModel(t, ranker)},
	} {
		want, _ := process.CLI(t, 0, append([]string{"recommend", "--model", towers, "--catalog", catalog, "--data", data}, strings.Fields(flags)...)...)
		got := []byte("record,rank,recommended,score\n")
		for i, user := range users {
			found, err := m.Recommend(t.Context(), user, q)
			if err != nil || len(found) == 0 {
				t.Fatal(found, err)
			}
			for rank, item := range found {
				got = fmt.Appendf(got, "%d,%d,%s,%v\n", i+1, rank+1, item.ID, item.Score)
			}
		}
		if string(got) != want {
			t.Errorf("%q: got\n%.300s\nwant\n%.300s", flags, got, want)
		}
	}
}

// TestEveryCommandTakesEveryLocation: a location gives the results of the artifact that it stands for, or is refused with the reason.
func TestEveryCommandTakesEveryLocation(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	run, data := smallJob(t)
	plain, _ := run(0)
	seeds, _ := run(0, "--set=spec.train.seeds=[7, 8]")
	unexported, _ := run(0, "--no-export")
	first, second, third := plain+"/artifact", seeds+"/artifact/small-seed-7", seeds+"/artifact/small-seed-8"
	marked := func(file string) string { return filepath.Dir(process.WriteFile(t, file, "{}")) }
	tuning, follower := marked("tuning.json"), marked("followed.json")
	store := follower + "/models"
	if err := errors.Join(artifact.Link(second, tuning+"/artifact"), artifact.WriteEnsemble(tuning+"/ensemble", &artifact.Ensemble{Name: "small"}, []string{second, third}),
		artifact.Link(second, store+"/000001"), artifact.Link(third, store+"/000002"),
		artifacttest.SetNewest(t.Context(), store, "000002"), artifact.SetLabel(t.Context(), store, "stable", "000001")); err != nil {
		t.Fatal(err)
	}
	// The commands end with the flag that takes the model. The value says whether they can use an ensemble.
	commands := map[string]bool{
		"predict --data DATA --model":                    true,
		"export --out OUT --model":                       true,
		"export --out OUT --format onnx --model":         true,
		"export --out OUT --precision int8 --model":      false,
		"export --out OUT --model " + first + " --since": false,
		"embed --field user --data DATA --model":         false,
		"diagnose -o json --model":                       false,
	}
	results := map[string]string{}
	result := func(code int, command, location string) string {
		if key := command + location; results[key] == "" {
			out := filepath.Join(t.TempDir(), "out")
			text, said := process.CLI(t, code, append(strings.Fields(strings.NewReplacer("DATA", data, "OUT", out).Replace(command)), location)...)
			if results[key] = strings.ReplaceAll(text, out, ""); code != 0 {
				return said
			}
			for _, name := range []string{artifact.ManifestName, artifact.ChangesName, "model.onnx"} {
				written, _ := os.ReadFile(filepath.Join(out, name)) // a command writes one of them at most
				results[key] += string(written)
			}
		}
		return results[command+location]
	}
	records := typedRecords(t, data)
	for _, c := range []struct{ location, model, single, from string }{
		{plain, first, first, plain + "/checkpoints/"},
		{"file://" + plain, first, first, plain + "/checkpoints/"},
		{tuning, tuning + "/ensemble", second, tuning + "/artifact"},
		{follower, third, third, store + "/000002"},
		{store + "/stable", second, second, store + "/000001"},
	} {
		for command, ensembles := range commands {
			artifact := map[bool]string{true: c.model, false: c.single}[ensembles]
			if got := result(0, command, c.location); got == "" || got != result(0, command, artifact) {
				t.Errorf("%s %s does not use %s", command, c.location, artifact)
			}
		}
		want := predict(t, c.model, data)
		sameScores(t, "Go with "+c.location, goScores(t, c.location, records), want, 0)
		sameScores(t, "serve "+c.location, serve(t, c.location).scores(t, "/v1/predict", marshal(t, map[string]any{"records": records})), want, 0)
		result(0, "bench serve --protocol engine --duration 50ms --data DATA --model", c.location)
		if _, said := run(0, "--from", c.location); !strings.Contains(said, c.from) {
			t.Errorf("--from %s does not continue from %s: %s", c.location, c.from, said)
		}
	}
	run(0, "--from", unexported)
	run(0, "--set=spec.from.model="+plain) // which the coordinator resolves
	commands["serve --model"], commands["recommend --catalog DATA --data DATA --model"] = true, true
	for location, reason := range map[string]string{seeds: third, unexported: "export --checkpoint", marked("job.json"): "run --resume",
		marked("tuning.json"): "tune --resume", marked("followed.json"): "--publish"} {
		for command := range commands {
			if said := result(64, command, location); !strings.Contains(said, reason) {
				t.Errorf("%s %s: %s, want %q", command, location, said, reason)
			}
		}
	}
}
