//go:build linux

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// killedRun is a run that was killed as a whole once shard 0 was past a version and a
// checkpoint was complete.
func killedRun(t *testing.T, job string, version uint64, sets ...string) (workdir string) {
	t.Helper()
	args := []string{"run", job}
	for _, s := range append(sets, "spec.checkpoint.every_steps=20", "spec.checkpoint.keep=2") {
		args = append(args, "--set", s)
	}
	r := start(t, nil, args...)
	r.HeldWithCheckpoint(version, limit)
	r.KillAll()
	return r.Workdir
}

// TestRunIsResumedAfterTheWholeClusterWasKilled: from the servers' logs, and from
// a checkpoint with a cluster of another size, the model is the undisturbed one.
// Fault K19: everything dies at once.
func TestRunIsResumedAfterTheWholeClusterWasKilled(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeFile(t, "small.yaml", smallJob)
	want := undisturbed(t, smallJob)
	same := func(name string, got result) {
		t.Helper()
		if got.ModelHash != want.ModelHash || got.Metrics["test"] != want.Metrics["test"] {
			t.Errorf("%s: hash %s, metrics %v; undisturbed %s, %v", name, got.ModelHash, got.Metrics["test"], want.ModelHash, want.Metrics["test"])
		}
	}
	dir := killedRun(t, job, 50)
	again := startIn(t, dir, nil, "run", "--resume")
	again.HeldPast(55, limit)
	again.KillAll()
	same("from the logs, killed once more on the way", startIn(t, dir, nil, "run", "--resume").Result(limit))

	dir = killedRun(t, job, 50)
	if err := os.RemoveAll(filepath.Join(dir, "data", "etcd")); err != nil {
		t.Fatal(err)
	}
	r := startIn(t, dir, nil, "run", "--resume")
	if code := r.Wait(limit); code == 0 || !strings.Contains(r.Stderr.String(), "add --from-checkpoint") {
		t.Errorf("with etcd's data lost: exit code %d\n%s", code, r.Stderr.String())
	}
	same("from a checkpoint", startIn(t, dir, nil, "run", "--from-checkpoint",
		"--ps", "1", "--replicas", "1", "--shards", "3", "--workers", "1").Result(limit))
}

// The export begins at once then, while the servers still replay their logs.
func TestRunIsResumedBetweenTrainingAndExport(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir := killedRun(t, writeFile(t, "small.yaml", smallJob), 50)
	obstacle := filepath.Join(dir, "artifact")
	if err := os.WriteFile(obstacle, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	r := startIn(t, dir, nil, "run", "--resume")
	if code := r.Wait(limit); code == 0 || !strings.Contains(r.Stderr.String(), "export the trained model") {
		t.Fatalf("with a file in the artifact's place: exit code %d\n%s", code, r.Stderr.String())
	}
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	if got, want := startIn(t, dir, nil, "run", "--resume").Result(limit), undisturbed(t, smallJob); got.ModelHash != want.ModelHash {
		t.Errorf("hash %s, undisturbed %s", got.ModelHash, want.ModelHash)
	}
}

func TestCheckpointIsVerifiedAndDamageNamed(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(killedRun(t, writeFile(t, "small.yaml", smallJob), 50), "checkpoints")
	out, _ := cli(t, 0, "checkpoint", "list", dir, "-o", "json")
	var found []struct {
		Location string `json:"location"`
		Step     uint64 `json:"step"`
	}
	if err := json.Unmarshal([]byte(out), &found); err != nil || len(found) == 0 || found[len(found)-1].Step%20 != 0 {
		t.Fatalf("checkpoint list: %v\n%s", err, out)
	}
	newest := found[len(found)-1].Location
	if out, _ := cli(t, 0, "checkpoint", "verify", dir); !strings.Contains(out, newest+" is sound") {
		t.Errorf("verify: %s", out)
	}
	files, err := filepath.Glob(filepath.Join(newest, "*.fck"))
	if err != nil || len(files) != 2 {
		t.Fatalf("files %v, error %v", files, err)
	}
	text, err := os.ReadFile(files[1])
	if err != nil {
		t.Fatal(err)
	}
	text[len(text)/2] ^= 1
	if err := os.WriteFile(files[1], text, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, stderr := cli(t, 1, "checkpoint", "verify", newest); !strings.Contains(stderr, filepath.Base(files[1])+": damaged checkpoint") {
		t.Errorf("a flipped bit in %s: %s", files[1], stderr)
	}
	resumed := startIn(t, filepath.Dir(dir), nil, "run", "--from-checkpoint").Result(limit)
	if want := undisturbed(t, smallJob); resumed.ModelHash != want.ModelHash {
		t.Errorf("hash %s after a damaged checkpoint gave way to an older one, undisturbed %s", resumed.ModelHash, want.ModelHash)
	}
	if _, stderr := cli(t, 64, "checkpoint", "delete", dir); !strings.Contains(stderr, dir+" is not a checkpoint") {
		t.Errorf("delete of a folder: %s", stderr)
	}
	if err := os.Remove(files[1]); err != nil {
		t.Fatal(err)
	}
	if _, stderr := cli(t, 1, "checkpoint", "verify", newest); !strings.Contains(stderr, "it is gone") {
		t.Errorf("without %s: %s", files[1], stderr)
	}
	cli(t, 0, "checkpoint", "delete", newest)
	if _, err := os.Stat(newest); !os.IsNotExist(err) {
		t.Errorf("%s is still there: %v", newest, err)
	}
}

// TestHashOfEveryStep: runs on other clusters have the same hash at every step,
// and a run with another seed is told apart at the first.
func TestHashOfEveryStep(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeFile(t, "small.yaml", smallJob)
	one := start(t, nil, "run", job)
	want := one.Result(limit)
	two := start(t, nil, "run", job, "--ps", "1", "--replicas", "1", "--shards", "2")
	two.Result(limit)
	if out, _ := cli(t, 0, "hash", "--run", one.Workdir); !strings.Contains(out, want.ModelHash) {
		t.Errorf("the hash of the last step is not the model's, %s:\n%s", want.ModelHash, out)
	}
	if out, _ := cli(t, 0, "diff", one.Workdir, two.Workdir); !strings.Contains(out, "equal at all 81 common steps, 0 to 80") {
		t.Errorf("diff of equal runs: %s", out)
	}
	other := start(t, nil, append([]string{"run", job, "--set", "spec.train.seed=8", "--set", "spec.train.epochs=1"}, process.Alone...)...)
	other.Result(limit)
	if _, stderr := cli(t, 1, "diff", one.Workdir, other.Workdir); !strings.Contains(stderr, "differ from step 0 on") {
		t.Errorf("diff of runs with other seeds: %s", stderr)
	}
}
