//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// Files keep arriving while a worker, the coordinator and then the whole cluster are killed, and one is away for a while.
// Fault P22: the folder of a job's data grows while its processes restart.
func TestAJobReadsOneSnapshotOfItsFiles(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	in := t.TempDir()
	job := writeFile(t, "clicks.yaml", gatedJob)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	days := 0
	arrive := func() {
		days++
		deliver(t, in, days, impressions(days, 2000, nil))
	}
	arrive()
	arrive()
	run := []string{"run", job}
	for _, set := range []string{"data.root=" + in, "train.batch_size=16", "train.epochs=2", "checkpoint.every_steps=50", "checkpoint.keep=20"} {
		run = append(run, "--set", set)
	}
	baselines := func(r *fathomRun) string { // they are measured on the data after the training
		var result struct {
			Scores json.RawMessage `json:"baseline_scores"`
		}
		must(json.Unmarshal(r.Stdout.Bytes(), &result))
		return string(result.Scores)
	}
	calm := start(t, nil, run...)
	want := calm.Result(limit).ModelHash

	r := start(t, nil, run...)
	r.HeldWithCheckpoint(50, limit)
	arrive()
	second, away := filepath.Join(in, "day2.csv"), filepath.Join(in, "away")
	must(os.Rename(second, away))
	r.Signal(syscall.SIGKILL, r.Child("coordinator"), r.Child("worker"))
	r.until("the status names the missing file", func() bool {
		s, _ := r.status(context.Background()) // it is nil while the coordinator restarts
		return strings.Contains(s.GetOutage(), "day2.csv is gone")
	})
	stoodAt := r.Version()
	must(os.Rename(away, second))
	r.HeldPast(stoodAt+1, limit)
	arrive()
	r.KillAll()
	resumed := startIn(t, r.Workdir, nil, "run", "--resume")
	if got := resumed.Result(limit).ModelHash; got != want {
		t.Errorf("the resumed run has the model %s, want %s", got, want)
	}
	if got, want := baselines(resumed), baselines(calm); got != want || want == "" {
		t.Errorf("the resumed run has the baselines %s, want %s", got, want)
	}

	checkpoints, err := filepath.Glob(filepath.Join(r.Workdir, "checkpoints", "*", "*"))
	must(err)
	restore := append(run, "--restore", checkpoints[len(checkpoints)-2])
	if got := start(t, nil, restore...).Result(limit).ModelHash; got != want {
		t.Errorf("the restored run has the model %s, want %s", got, want)
	}
	deliver(t, in, 1, impressions(1, 1500, nil))
	refused := start(t, nil, restore...)
	if code := refused.Wait(limit); code != 64 || !strings.Contains(refused.Stderr.String(), "day1.csv has another size") {
		t.Errorf("with a changed file, the restore ends with code %d:\n%s", code, refused.Stderr.String())
	}
}
