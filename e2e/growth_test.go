//go:build linux

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// growingJob has the settings of a large job. Its batch has the full size after 72 of its 94 steps.
const growingJob = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: growing}
spec:
  defaults: 2
  data:
    format: synthetic
    synthetic: {train_rows: 20000, valid_rows: 1000, categorical: 8, vocabulary: 100}
    shuffle_window_rows: 4096
  model: {embedding_dim: 4, hidden: [16]}
  train: {epochs: 2, batch_size: 1001, batch_doublings: 3, batch_doubling_steps: 18, pipeline_depth: 2, transfer: bf16, monitor: {per_epoch: 2}}
  checkpoint: {every_steps: 21, keep: 20}
`

func TestAGrowingBatch(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	run := []string{"run", writeFile(t, "growing.yaml", growingJob)}
	alone := func(flags ...string) []string { return slices.Concat(run, process.Alone, flags) }
	first := start(t, nil, alone()...)
	want := first.Result(limit).ModelHash

	r := start(t, nil, append(run, "--workers", "2", "--ps", "3", "--shards", "2")...)
	leader, goOn := r.HeldPast(10, limit)
	r.Signal(syscall.SIGKILL, leader, r.Children("worker")[0], r.Children("coordinator")[0])
	goOn()
	if got := r.Result(limit).ModelHash; got != want {
		t.Errorf("model %s after kills, want %s", got, want)
	}

	within, err := filepath.Glob(filepath.Join(first.Workdir, "checkpoints", "*", "*0021"))
	if err != nil || len(within) != 1 {
		t.Fatalf("checkpoints of step 21: %v, %v", within, err)
	}
	if got := start(t, nil, alone("--restore", within[0])...).Result(limit).ModelHash; got != want {
		t.Errorf("model %s from a checkpoint within a divided batch, want %s", got, want)
	}

	const few = "--set=spec.data.synthetic.train_rows=9000"
	if _, errs := cli(t, 64, alone(few, "--workdir", t.TempDir())...); !strings.Contains(errs, "an epoch has only 9,000") {
		t.Errorf("too few records: %s", errs)
	}
	start(t, nil, alone(few, "--from", first.Workdir)...).Result(limit) // a warm start does not grow
}
