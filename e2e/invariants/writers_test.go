//go:build linux

package invariants

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// written has one table with columns of many types, as pandas, Polars and DuckDB write it.
const written = "testdata/writers"

// trainOn trains a linear model, in which every value has a weight of its own, on one of the files.
func trainOn(t *testing.T, file string, args ...string) (workdir string) {
	t.Helper()
	path, err := filepath.Abs(filepath.Join(written, file))
	if err != nil {
		t.Fatal(err)
	}
	job := process.WriteFile(t, "job.yaml", fmt.Sprintf(`apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: written}
spec:
  defaults: none
  data:
    format: %s
    train: [%q]
    fields: [{name: stamp}, {name: zoned}, {name: midnight}, {name: day}, {name: clock}, {name: tier}, {name: member}, {name: id},
      {name: ratio}, {name: single}, {name: word}, {name: seen, type: numeric, transform: log}, {name: price, type: numeric, transform: bucket}]
  model: {name: lr}
  train: {epochs: 3, batch_size: 8, lanes: 1, optimizer: {name: sgd, learning_rate: 0.01}}
  cluster: {workers: 1, ps: 1, shards: 1}
`, filepath.Ext(file)[1:], path))
	workdir = filepath.Join(t.TempDir(), "run")
	process.CLI(t, 0, append([]string{"run", job, "--workdir", workdir, "--page", "off"}, args...)...)
	return workdir
}

// TestEveryWriterGetsTheSameScores: whichever file a model was trained on, all the others score like it.
func TestEveryWriterGetsTheSameScores(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, trained := range []string{"pyarrow.parquet", "pandas.csv", "polars.csv", "duckdb.csv"} {
		t.Run(trained, func(t *testing.T) {
			t.Parallel()
			model := filepath.Join(trainOn(t, trained), "artifact")
			want, s := predict(t, model, filepath.Join(written, trained)), serve(t, model)
			files, err := filepath.Glob(filepath.Join(written, "[dp]*"))
			if err != nil || len(files) != 11 {
				t.Fatal(files, err)
			}
			for _, file := range files {
				if filepath.Ext(file) != ".json" {
					sameScores(t, file, predict(t, model, file), want, 0)
					continue
				}
				records, err := os.ReadFile(file)
				if err != nil {
					t.Fatal(err)
				}
				sameScores(t, file, s.scores(t, "/v1/predict", `{"records": `+string(records)+`}`), want, 0)
			}
			for _, value := range []string{`{"id": 170}`, `[1, 170]`} {
				if status, text := s.post(t, "/v1/predict", `{"records": [{"id": `+value+`}]}`); status != http.StatusBadRequest || !strings.Contains(text, "takes one value") {
					t.Errorf("%s for a field with one value: status %d, %s", value, status, text)
				}
			}
			var iso []map[string]any
			text, err := os.ReadFile(filepath.Join(written, "pandas-iso.json"))
			if err == nil {
				err = json.Unmarshal(text, &iso)
			}
			if err != nil {
				t.Fatal(err)
			}
			sameScores(t, "ONNX", onnxScores(t, model, iso, "--values", filepath.Join(written, "pyarrow.parquet")), want, onnxTolerance)
		})
	}
}

// TestTheNextDayMayComeFromAnotherWriter: a warm start reads values as the first day spelled them, and so do the days after it.
func TestTheNextDayMayComeFromAnotherWriter(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	first, file := trainOn(t, "pyarrow.parquet"), filepath.Join(written, "pyarrow.parquet")
	same := trainOn(t, "pyarrow.parquet", "--fail-on-gate=false", "--from", trainOn(t, "pyarrow.parquet", "--from", first, "--fail-on-gate=false"))
	other := trainOn(t, "polars.csv", "--fail-on-gate=false", "--from", trainOn(t, "pandas.csv", "--from", first, "--fail-on-gate=false"))
	sameScores(t, "after two days of CSV", predict(t, filepath.Join(other, "artifact"), file), predict(t, filepath.Join(same, "artifact"), file), 0)
}
