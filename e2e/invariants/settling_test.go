//go:build linux

package invariants

import (
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// A model gets 4 % more records of the kind that it knows. With one rate for all rows, it is then worse than before.
func TestASmallUpdateDoesNotHarmATrainedModel(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	process.CLI(t, 0, "data", "synth", data, "--long-tail", "--format", "parquet", "--categorical", "6", "--numeric", "0",
		"--vocabulary", "1000", "--zipf", "1.3", "--train-rows", "400000", "--valid-rows", "16000", "--test-rows", "30000")
	job := process.WriteFile(t, "job.yaml", `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: settling}, spec: {defaults: 2,
data: {format: parquet, root: `+data+`, train: [train.parquet], test: [test.parquet],
  fields: [{name: c1}, {name: c2}, {name: c3}, {name: c4}, {name: c5}, {name: c6}]},
model: {hidden: [16]}, train: {epochs: 1}, gate: {enabled: false}, cluster: {workers: 1, ps: 1, shards: 1}, checkpoint: {at_end: true}}}`)
	first := process.StartRun(t, nil, "run", job, "--no-export", "--set", "train.batch_size=2048")
	before := first.Result(process.Limit).Metrics["test"].AUC
	update := func(args ...string) float64 {
		args = append([]string{"run", job, "--no-export", "--from", first.Workdir, "--set", "data.train=[valid.parquet]"}, args...)
		return process.StartRun(t, nil, args...).Result(process.Limit).Metrics["test"].AUC
	}
	after, oneRate := update(), update("--set", "train.settled_rate_factor=1")
	t.Logf("the AUC goes from %.4f to %.4f, and with one rate for all rows to %.4f", before, after, oneRate)
	if after < before-0.0005 {
		t.Error("the update has harmed the model")
	}
	if oneRate >= before-0.0005 {
		t.Error("these data do not show the harm of one rate for all rows")
	}
}
