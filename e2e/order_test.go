//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

const inTimeJob = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: days}
spec:
  data:
    format: csv
    train: [%q]
    order: time
    fields: [{name: c1}, {name: c2}, {name: c3}, {name: c4}]
  model: {name: deepfm, embedding_dim: 4, hidden: [16]}
  train: {batch_size: 256, seed: 7}
`

// TestFilesInTheOrderOfTime: whatever the size of the cluster and whatever is killed, the model is the same, and so
// is the score of every file before it was trained on.
func TestFilesInTheOrderOfTime(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir := t.TempDir()
	const days = 4
	for day := range days {
		s := job.Synthetic{TrainRows: 3000 + int64(day)*100, ValidRows: 1, TestRows: 1, Categorical: 4, Vocabulary: 300, Seed: 3, Day: day}
		if err := dataset.WriteSynthetic(t.Context(), filepath.Join(dir, fmt.Sprintf("day-%d", day)), s, "csv"); err != nil {
			t.Fatal(err)
		}
	}
	file := writeFile(t, "days.yaml", fmt.Sprintf(inTimeJob, filepath.Join(dir, "day-*", "train.csv")))

	one := start(t, nil, "run", file, "--workers", "1", "--ps", "1", "--shards", "1")
	want := one.Result(limit)
	parts := partsOf(t, one.Workdir)
	if len(parts) != days || parts[2].Name != "day-2/train.csv" || parts[2].Records != 3200 || parts[days-1].AUC <= parts[0].AUC {
		t.Errorf("parts %+v", parts)
	}

	r := start(t, nil, "run", file, "--workers", "3", "--ps", "3", "--shards", "4")
	leader, goOn := r.HeldPast(15, limit) // in the second file
	r.Signal(syscall.SIGKILL, leader)
	r.Signal(syscall.SIGKILL, r.Children("coordinator")...)
	goOn()
	if got := r.Result(limit); got.ModelHash != want.ModelHash {
		t.Errorf("model hash %s, want %s", got.ModelHash, want.ModelHash)
	}
	if diff := cmp.Diff(parts, partsOf(t, r.Workdir)); diff != "" {
		t.Errorf("scores of the files (-one worker +three):\n%s", diff)
	}
}

type scoredFile struct {
	Name         string
	Records      int
	AUC, LogLoss float64
	Calibration  float64
}

func partsOf(t *testing.T, workdir string) []scoredFile {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(workdir, "result.json"))
	if err != nil {
		t.Fatal(err)
	}
	var r struct{ Parts []scoredFile }
	if err := json.Unmarshal(text, &r); err != nil {
		t.Fatal(err)
	}
	return r.Parts
}
