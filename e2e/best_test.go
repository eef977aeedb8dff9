//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// fewRows is smallJob with so few rows that its best model comes before the last.
var fewRows = strings.Replace(smallJob, "train_rows: 20000", "train_rows: 8000", 1)

// bestEpoch is the epoch that a result marks as the best of its validations.
func bestEpoch(t *testing.T, r *fathomRun) (best, last uint64) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(r.Workdir, "result.json"))
	if err != nil {
		t.Fatal(err)
	}
	var got struct {
		Epochs []struct {
			Epoch uint64 `json:"epoch"`
			Best  bool   `json:"best"`
		} `json:"epochs"`
	}
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	for _, e := range got.Epochs {
		if last = e.Epoch; e.Best {
			best = e.Epoch
		}
	}
	return best, last
}

// A job that goes back to its best validation ends with the very model that a
// job of so many epochs has, on any cluster and whatever is killed.
func TestTheBestModelIsRestored(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeFile(t, "small.yaml", fewRows)
	restore := slices.Clip([]string{"run", job, "--set", "spec.train.epochs=8", "--set", "spec.train.restore_best=true"})
	alone := slices.Clip(append(restore, process.Alone...))
	r := start(t, nil, alone...)
	want := r.Result(limit)
	best, last := bestEpoch(t, r)
	if best == 0 || best >= last {
		t.Fatalf("epoch %d of %d is the best: the job is too short for this test", best, last)
	}
	dir := filepath.Join(t.TempDir(), "artifact") // of the newest checkpoint
	cli(t, 0, "export", "--checkpoint", filepath.Join(r.Workdir, "checkpoints"), "--out", dir)
	if out, _ := cli(t, 0, "predict", "--model", dir, "--split", "valid", "-o", "json"); !strings.Contains(out, `"as_reported": true`) {
		t.Errorf("the checkpoint of the best validation, exported: %.200s", out[max(0, len(out)-200):])
	}
	same := func(t *testing.T, got process.Result) {
		t.Helper()
		if got.ModelHash != want.ModelHash || got.Metrics["test"] != want.Metrics["test"] {
			t.Errorf("model %s, test %+v, want %s, %+v", got.ModelHash, got.Metrics["test"], want.ModelHash, want.Metrics["test"])
		}
	}
	t.Run("as after so many epochs", func(t *testing.T) {
		t.Parallel()
		same(t, undisturbed(t, fewRows, fmt.Sprint("spec.train.epochs=", best)))
	})
	t.Run("the last validation is the best", func(t *testing.T) {
		t.Parallel()
		same(t, start(t, nil, append(alone, "--set", fmt.Sprint("spec.train.epochs=", best))...).Result(limit))
	})
	t.Run("from a checkpoint behind the best", func(t *testing.T) {
		t.Parallel()
		r := start(t, nil, append(alone, "--set", "spec.checkpoint.every_steps=10")...)
		same(t, r.Result(limit))
		same(t, startIn(t, r.Workdir, nil, "run", "--from-checkpoint").Result(limit))
	})
	t.Run("another cluster, killed", func(t *testing.T) {
		t.Parallel()
		r := start(t, nil, append(restore, "--workers", "1", "--shards", "3")...)
		_, goOn := r.HeldPast(60, limit)
		r.Signal(syscall.SIGKILL, r.Children("coordinator")[0], r.Children("ps")[0])
		goOn()
		same(t, r.Result(limit))
	})
}

// The model of the widths that a search found goes back, too.
func TestTheBestModelOfASearchIsRestored(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := fewRows + `
  search: {strategy: uniform, epochs: 1, widths: [1, 4, 8], budget: {fraction: 0.6}}
`
	r := start(t, nil, append([]string{"run", writeFile(t, "search.yaml", job), "--set", "spec.train.epochs=8", "--set", "spec.train.restore_best=true"},
		process.Alone...)...)
	want := r.Result(limit)
	best, last := bestEpoch(t, r)
	if best == 0 || best >= last {
		t.Fatalf("epoch %d of %d is the best: the job is too short for this test", best, last)
	}
	got := undisturbed(t, job, fmt.Sprint("spec.train.epochs=", best))
	if got.ModelHash != want.ModelHash || got.Metrics["test"] != want.Metrics["test"] || got.Metrics["valid"] != want.Metrics["valid"] {
		t.Errorf("model %s with %+v, want that after epoch %d, %s with %+v", want.ModelHash, want.Metrics, best, got.ModelHash, got.Metrics)
	}
}
