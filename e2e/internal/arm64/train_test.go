//go:build linux && amd64 && external

package arm64

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/drawn"
	"github.com/fathom-train/fathom/e2e/process"
)

const cluster = "ps |worker |coordinator "

// same runs a job on amd64 and with the given processes on arm64, and compares the results and the exported files.
func same(t *testing.T, processes string, args ...string) (amd, arm *process.Run) {
	t.Helper()
	args = append([]string{"run"}, args...)
	amd, arm = process.StartRun(t, nil, args...), process.StartRun(t, emulated(processes), args...)
	if got, want := arm.Result(process.Limit), amd.Result(process.Limit); !reflect.DeepEqual(got, want) {
		t.Fatalf("on arm64 the result is\n%+v\nand on amd64\n%+v", got, want)
	}
	if arm.Artifact() != amd.Artifact() {
		t.Fatal("the exported files differ")
	}
	if log := arm.LogOf("worker-0"); !strings.Contains(log, "neon") {
		t.Fatalf("the first worker did not use NEON:\n%s", log)
	}
	return amd, arm
}

// The drawn jobs have every model, optimizer, embedding method and precision, and searches.
func TestDrawnJobsTrainTheSameModels(t *testing.T) {
	needBinary(t)
	t.Parallel()
	drawn.Each(t, func(t *testing.T, j *drawn.Job) { same(t, cluster, j.Args()...) })
}

// Replicas compare their hashes at every heartbeat. The layers are wide enough for all ways of package gemm.
func TestOneClusterMixesArchitectures(t *testing.T) {
	needBinary(t)
	t.Parallel()
	job := process.WriteFile(t, "job.yaml", process.SmallJob)
	same(t, `(ps|worker) .*--name[ =](ps|worker)-0`, job, "--ps", "3", "--replicas", "3", "--workers", "2", "--shards", "2",
		"--set", "spec.data.synthetic.train_rows=4096", "--set", "spec.train.epochs=1", "--set", "spec.train.batch_size=1024",
		"--set", "spec.model.hidden=[160, 90]", "--set", "spec.train.transfer=bf16-rows")
}

// Each instruction set trains in one process, and on three replicas whose processes are killed.
func TestBytesGiveTheSameModel(t *testing.T) {
	needBinary(t)
	t.Parallel()
	args := []string{process.WriteFile(t, "job.yaml", process.SmallJob), "--set", "spec.data.synthetic.train_rows=8192",
		"--set", "spec.train.batch_size=256", "--set", "spec.model.hidden=[160, 90]", "--set", "spec.train.compute=int8"}
	amd, _ := same(t, cluster, args...)
	hash := amd.Result(process.Limit).ModelHash
	portable := []string{"FATHOM_CPU=portable"}
	if got := process.StartRun(t, portable, append([]string{"run"}, args...)...).Result(process.Limit).ModelHash; got != hash {
		t.Errorf("the portable kernels give the model %s, want %s", got, hash)
	}
	for _, env := range [][]string{nil, portable, emulated("ps |worker ")} {
		r := process.StartRun(t, env, append([]string{"chaos", "--hash", hash, "--faults", "3", "--ps", "3", "--replicas", "3", "--workers", "2"}, args...)...)
		if code := r.Wait(process.Limit); code != 0 {
			t.Errorf("%v: chaos exits with %d\n%s%s", env, code, &r.Stdout, &r.Stderr)
		}
	}
}

// An emulated search takes minutes if it shares the processors, so this test runs alone.
func TestBudgetsGiveTheSameFiles(t *testing.T) {
	needBinary(t)
	amd, arm := same(t, cluster, append([]string{process.WriteFile(t, "job.yaml", process.SmallJob), "--set", "spec.data.synthetic.train_rows=4096",
		"--budget", "10%", "--training-budget", "400KB"}, process.Alone...)...)

	// The command itself fits the serving budget, and it was not emulated.
	out := filepath.Join(arm.Workdir, "artifact")
	if err := os.RemoveAll(out); err != nil {
		t.Fatal(err)
	}
	export := process.StartRun(t, emulated("."), "export", "--checkpoint", filepath.Join(arm.Workdir, "checkpoints"), "--out", out)
	if code := export.Wait(process.Limit); code != 0 {
		t.Fatalf("export: exit code %d\n%s", code, &export.Stderr)
	}
	if arm.Artifact() != amd.Artifact() {
		t.Error("the files exported on arm64 differ")
	}
}

func TestModelsMoveBetweenArchitectures(t *testing.T) {
	needBinary(t)
	t.Parallel()
	args := append([]string{process.WriteFile(t, "job.yaml", process.SmallJob), "--set", "spec.data.synthetic.train_rows=2048",
		"--set", "spec.checkpoint.at_end=true"}, process.Alone...)
	amd, arm := same(t, cluster, args...)
	for _, from := range []*process.Run{amd, arm} { // each goes on from the checkpoint of either
		same(t, cluster, append(args, "--from", filepath.Join(from.Workdir, "checkpoints"))...)
	}

	// Each architecture takes what the other has trained.
	outputs := func(env []string, of *process.Run) (all []string) {
		dir, model := t.TempDir(), filepath.Join(of.Workdir, "artifact")
		for _, c := range []struct{ command, file string }{
			{"predict --split test --model " + model + " --out " + dir + "/scores.csv", "scores.csv"},
			{"export --checkpoint " + of.Workdir + "/checkpoints --precision f16 --out " + dir + "/f16", "f16/manifest.json"},
			{"export --model " + model + " --quantize-to 15% --split valid --out " + dir + "/small", "small/manifest.json"},
			{"predict --split test --model " + dir + "/small --out " + dir + "/small.csv", "small.csv"},
		} {
			r := process.StartRun(t, env, strings.Fields(c.command)...)
			if code := r.Wait(process.Limit); code != 0 {
				t.Fatalf("%s: exit code %d\n%s", c.command, code, &r.Stderr)
			}
			text, err := os.ReadFile(filepath.Join(dir, c.file))
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, c.file+"\n"+string(text))
		}
		return all
	}
	want := outputs(nil, arm)
	for i, got := range outputs(emulated("."), amd) {
		if got != want[i] {
			t.Errorf("on arm64:\n%.600s\non amd64:\n%.600s", got, want[i])
		}
	}
}
