//go:build linux

package e2e

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// Fault R03: the kernel kills a server for its memory.
func TestSameModelWhateverTheClusterAndWhateverIsKilled(t *testing.T) {
	t.Parallel()
	job := writeFile(t, "small.yaml", smallJob)
	first := start(t, nil, "run", job)
	want := first.Result(limit)
	model := first.Artifact()
	if want.Metrics["test"].AUC < 0.6 || want.Metrics["valid"].AUC < 0.6 {
		t.Errorf("metrics %+v: nothing was learnt", want.Metrics)
	}
	if want.TeacherAUC <= want.Metrics["test"].AUC {
		t.Errorf("test AUC %.4f is above the teacher's own %.4f", want.Metrics["test"].AUC, want.TeacherAUC)
	}
	same := func(t *testing.T, r *fathomRun) {
		t.Helper()
		got := r.Result(limit)
		if r.Artifact() != model {
			t.Error("the exported files are others")
		}
		if got.ModelHash != want.ModelHash {
			t.Errorf("model hash %s, want %s", got.ModelHash, want.ModelHash)
		}
		if got.Metrics["test"] != want.Metrics["test"] {
			t.Errorf("test metrics %+v, want %+v", got.Metrics["test"], want.Metrics["test"])
		}
	}
	for name, c := range map[string]struct{ env, flags []string }{
		"three workers, five shards":            {nil, []string{"--workers", "3", "--shards", "5"}},
		"one worker, one server, portable code": {[]string{"FATHOM_CPU=portable"}, process.Alone},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := start(t, c.env, append([]string{"run", job}, c.flags...)...)
			same(t, r)
			if n := strings.Count(r.Stderr.String(), "many times slower, because FATHOM_CPU is portable"); n != len(c.env) {
				t.Errorf("%d warnings of the portable code:\n%s", n, &r.Stderr)
			}
		})
	}
	t.Run("everyone killed in turn, a worker stopped", func(t *testing.T) {
		t.Parallel()
		r := start(t, nil, "run", job)
		victim, _ := r.HeldPast(15, limit)
		r.Signal(syscall.SIGKILL, victim)
		for i, role := range []string{"worker", "coordinator"} {
			r.HeldPast(uint64(25+10*i), limit)
			r.Signal(syscall.SIGKILL, r.Child(role))
		}
		r.HeldPast(45, limit)
		r.Signal(syscall.SIGKILL, r.Children("worker")...) // the run starts others
		r.HeldPast(50, limit)
		victim = r.Child("worker")
		r.Gate.StopAfter(65)
		r.LeaderPast(51, limit)
		r.Signal(syscall.SIGSTOP, victim)
		// Woken up with an old lane in its hands, but not before the others have
		// gone on without it.
		_, goOn := r.HeldPast(70, limit)
		r.Signal(syscall.SIGCONT, victim)
		goOn()
		same(t, r)
	})
}

// TestAsyncSurvivesKills has the leader of a shard and a worker killed in mode
// async, later everything, and goes on from the checkpoint of the first epoch in
// another cluster. What is lost or applied twice, the state machine's own tests find;
// here training ends, as good as in mode sync.
func TestAsyncSurvivesKills(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeFile(t, "small.yaml", smallJob)
	r := start(t, nil, "run", job, "--set", "spec.train.mode=async", "--set", "spec.train.pipeline_depth=null", "--set", "spec.train.staleness=2", "--set", "spec.checkpoint.every_steps=10")
	leader, _ := r.HeldPast(20, limit)
	r.Signal(syscall.SIGKILL, leader, r.Children("worker")[0])
	r.HeldWithCheckpoint(50, limit)
	r.KillAll()
	r = startIn(t, r.Workdir, nil, "run", "--from-checkpoint", "--shards", "3")
	if got := r.Result(limit); got.Metrics["test"].AUC < 0.6 {
		t.Errorf("metrics %+v: nothing was learnt", got.Metrics)
	}
}

// Steps that wait for sums over all shards go on whoever is killed, also the
// worker that adds them, and give the same model.
func TestSumsOverShardsWhateverIsKilled(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	run := slices.Clip([]string{"run", writeFile(t, "small.yaml", smallJob), "--set", "spec.train.clip_norm=0.02",
		"--set", "spec.train.optimizer.granularity=field", "--set", "spec.embedding.tables=per_field"})
	want := start(t, nil, append(run, process.Alone...)...).Result(limit)
	r := start(t, nil, run...)
	leader, _ := r.HeldPast(30, limit)
	r.Signal(syscall.SIGKILL, leader)
	_, goOn := r.HeldPast(55, limit)
	r.Signal(syscall.SIGKILL, r.Children("worker")[0])
	goOn()
	if got := r.Result(limit); got.ModelHash != want.ModelHash {
		t.Errorf("model hash %s, want %s", got.ModelHash, want.ModelHash)
	}
}

// Gradients in 16 bits give one model, whether a worker adds the lanes or a leader that is killed on the way.
func TestTransferInBF16WhateverIsKilled(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	want := process.Undisturbed(t, smallJob, "spec.train.transfer=bf16-rows", "spec.train.epochs=1")
	r := start(t, nil, "run", writeFile(t, "small.yaml", smallJob), "--set", "spec.train.transfer=bf16-rows", "--set", "spec.train.epochs=1")
	leader, goOn := r.HeldPast(5, limit)
	r.Signal(syscall.SIGKILL, leader)
	goOn()
	if got := r.Result(limit); got.ModelHash != want.ModelHash {
		t.Errorf("model hash %s, want %s", got.ModelHash, want.ModelHash)
	}
}

// Held workers compute no step beyond the one that is named, whatever their pipeline has read ahead.
func TestHeldWorkersStopAtTheirStep(t *testing.T) {
	t.Parallel()
	const depth = "spec.train.pipeline_depth=2"
	r := start(t, nil, append([]string{"run", writeFile(t, "small.yaml", smallJob), "--set", depth}, process.Alone...)...)
	for _, step := range []uint64{1, 2, 17, 40, 41, 79} {
		r.HeldPast(step, limit)
		if got := r.Version(); got != step {
			t.Errorf("the workers are held at step %d, and shard 0 has version %d", step, got)
		}
	}
	if got, want := r.Result(limit).ModelHash, undisturbed(t, smallJob, depth).ModelHash; got != want {
		t.Errorf("model hash %s, want %s", got, want)
	}
}

func TestInterruptLeavesNoProcess(t *testing.T) {
	t.Parallel()
	r := start(t, nil, "run", writeFile(t, "small.yaml", smallJob))
	r.SlowBetween(3, 70, limit)
	started := r.Everyone()
	if len(started) != 7 {
		t.Errorf("%d child processes, want etcd, coordinator, 3 ps and 2 workers", len(started))
	}
	if err := r.Cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if code := r.Wait(limit); code != 130 {
		t.Errorf("exit code %d after an interrupt, want 130", code)
	}
	for _, c := range started {
		if alive(c.PID) {
			t.Errorf("process %d %v is still there", c.PID, c.Args[1:3])
		}
	}
}
