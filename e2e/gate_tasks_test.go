//go:build linux

package e2e

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

const ordersJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: orders}
spec:
  defaults: 2
  data:
    format: csv
    holdout: {test: 0.2}
    fields: [{name: item}, {name: serial, type: numeric, transform: quantile}, {name: stock, type: numeric, transform: quantile}]
    dense: [{name: a}, {name: b}]
    tasks: [{name: size, type: multiclass, classes: [S, M, L]}, {name: amount, type: regression}]
  model: {hidden: [16]}
  train: {epochs: 6}
  cluster: {workers: 1, ps: 1, shards: 1}
  checkpoint: {at_end: true}
`

// The second day changes every list of the job and learns nothing. It passes the gate only if all weights have found their places.
func TestNumbersAndClassesAcrossDays(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeFile(t, "orders.yaml", ordersJob)
	train := func(day int, classes string, unit float64, args ...string) (workdir string) {
		r, text := rand.New(rand.NewPCG(uint64(day), 0)), []byte("item,serial,stock,a,b,c,size,amount\n")
		for i := range 2000 {
			item, a, b := r.IntN(30), r.NormFloat64(), r.NormFloat64()
			class := classes[item%3]
			if r.IntN(4) == 0 {
				class = classes[r.IntN(len(classes))]
			}
			text = fmt.Appendf(text, "i%d,%d,%d,%.3f,%.3f,%.3f,%c,%.2f\n", item, 50*day+i/40, day*r.IntN(9), a, b, r.Float64(), class, unit*math.Exp(0.3*(a-b+r.NormFloat64())))
		}
		workdir = filepath.Join(t.TempDir(), "run")
		cli(t, 0, append([]string{"run", job, "--workdir", workdir, "--page", "off", "--set", "spec.data.train=[" + writeFile(t, "day.csv", string(text)) + "]"}, args...)...)
		return workdir
	}
	expect := func(workdir string, passes bool, texts ...string) {
		t.Helper()
		path := filepath.Join(workdir, "result.json")
		result, err := os.ReadFile(path)
		lacking := slices.DeleteFunc(texts, func(text string) bool { return strings.Contains(string(result), text) })
		if failed := failedChecks(t, path); err != nil || len(lacking) > 0 || (len(failed) == 0) != passes {
			t.Errorf("the gate fails %q, and the result lacks %q; error %v", failed, lacking, err)
		}
	}
	first := train(0, "SML", 1)
	for _, from := range []string{first, filepath.Join(first, "artifact")} {
		expect(train(1, "SMLX", 1, "--from", from, "--set", "spec.train={epochs: 1, optimizer: {learning_rate: 1e-30}, dense_optimizer: {learning_rate: 1e-30}}",
			"--set", "spec.data.dense=[{name: b}, {name: c}, {name: a}]",
			"--set", "spec.data.tasks=[{name: amount, type: regression}, {name: size, type: multiclass, classes: [L, X, S, M]}]"),
			true, `"metric": "accuracy"`, `"metric": "rmse"`, "field serial has drifted", "stock was constant")
	}
	expect(train(1, "MSL", 100, "--from", first, "--fail-on-gate=false", "--set", "spec.data.dense=[{name: a}]"), false,
		"\"models\": {\n      \"split\": \"test\"", "for task amount, the mean label", "for task size, the model's AUC for class")
}
