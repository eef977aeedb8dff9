//go:build linux

package e2e

import (
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
)

// The log is larger than a shuffle window, so several workers divide the counting of its values. One that starts after a kill takes
// their result from the coordinator.
func TestALongTailedLogHasOneModelOnAnyCluster(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "job.yaml")
	process.CLI(t, 0, "data", "synth", dir+"/data", "--long-tail", "--categorical", "4", "--numeric", "2", "--vocabulary", "1000000",
		"--train-rows", "100000", "--valid-rows", "5000", "--test-rows", "5000")
	process.CLI(t, 0, "init", dir+"/data/train.csv", "--out", file)
	run := []string{"run", file, "--set", "model={name: deepfm, hidden: [16]}", "--set", "embedding.min_count=4", "--set", "train.epochs=2",
		"--set", "train.batch_size=2048", "--set", "data.shuffle_window_rows=16384", "--set", "train.optimizer.version=3",
		"--set", "data.fields=[{name: i1, type: numeric, transform: quantile}, {name: c1}, {name: c2}, {name: c3}, {name: c4}]"}

	alone := start(t, nil, run...)
	want := alone.Result(limit).ModelHash
	manifest, err := artifact.ReadManifest(filepath.Join(alone.Workdir, "artifact"))
	if err != nil {
		t.Fatal(err)
	}
	j, err := job.FromJSON(manifest.Job)
	if err != nil || !j.Spec.Train.Optimizer.Counts() || !j.Spec.Embedding.CountFirst || !j.Spec.Model.FieldScales {
		t.Fatalf("the job is %s, %v", manifest.Job, err)
	}

	if got := start(t, []string{"FATHOM_CPU=portable"}, run...).Result(limit).ModelHash; got != want {
		t.Errorf("the portable kernels give %s, and this processor's %s", got, want)
	}

	r := start(t, nil, slices.Concat(run, []string{"--workers", "2", "--ps", "3", "--shards", "2"})...)
	r.HeldPast(10, limit)
	r.Signal(syscall.SIGKILL, r.Children("worker")...)
	leader, _ := r.HeldPast(60, limit)
	r.Signal(syscall.SIGKILL, leader)
	if got := r.Result(limit).ModelHash; got != want {
		t.Errorf("two workers and three replicas with kills give %s, and one process %s", got, want)
	}
}

// An update multiplies the scales into the rows, whether it reads them from the checkpoint of two shards or from the artifact.
func TestAnUpdateThatLearnsNothingKeepsTheScoresOfScaledFields(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "job.yaml")
	process.CLI(t, 0, "data", "synth", dir+"/data", "--categorical", "3", "--numeric", "1", "--vocabulary", "200",
		"--train-rows", "8000", "--valid-rows", "1000", "--test-rows", "300")
	process.CLI(t, 0, "init", dir+"/data/train.csv", "--out", file)
	run := []string{"run", file, "--fail-on-gate=false", "--set", "model.name=deepfm", // statistics would count even an idle day
		"--set", "data.fields=[{name: i1, type: numeric, transform: quantile}, {name: c1}, {name: c2}, {name: c3}]"}
	first := start(t, nil, slices.Concat(run, []string{"--shards", "2", "--set", "train.optimizer.version=3"})...)
	first.Result(limit)
	scores := func(model string) (all []float64) {
		out, _ := process.CLI(t, 0, "predict", "--model", model, "--data", dir+"/data/test.csv")
		for _, line := range strings.Fields(out)[1:] {
			prediction, _, _ := strings.Cut(line, ",")
			score, err := strconv.ParseFloat(prediction, 64)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, score)
		}
		return all
	}
	want := scores(first.Workdir)
	for _, from := range []string{first.Workdir, filepath.Join(first.Workdir, "artifact")} {
		idle := start(t, nil, slices.Concat(run, []string{"--from", from, "--set", "calibration.method=none",
			"--set", "data.train=[" + dir + "/data/test.csv]", "--set", "data.valid=[]", "--set", "data.test=[]",
			"--set", "train={epochs: 1, bias_learning_rate: 0, optimizer: {learning_rate: 1e-30}, dense_optimizer: {learning_rate: 1e-30}}"})...)
		idle.Result(limit)
		if got := scores(idle.Workdir); len(want) != 300 || !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 1e-5 }) {
			t.Errorf("from %s the scores begin with %v, want %v", from, got[:5], want[:5])
		}
	}
}
