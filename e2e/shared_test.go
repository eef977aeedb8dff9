//go:build linux

package e2e

import (
	"encoding/json"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/process"
)

// sharesProcess reports whether the worker and the server of a run are one process.
func (r *fathomRun) sharesProcess() bool {
	return r.Child("worker").PID == r.Child("ps").PID
}

func TestASharedProcessTrainsTheModelOfSeparateOnes(t *testing.T) {
	t.Parallel()
	run := []string{"run", writeFile(t, "small.yaml", process.SmallJob), "--set", "spec.checkpoint.every_steps=20"}
	separate := start(t, nil, slices.Concat(run, []string{"--workers", "1", "--ps", "1"})...)
	separate.HeldPast(10, limit)
	if separate.sharesProcess() {
		t.Error("with --workers 1 --ps 1 the two share a process")
	}
	separate.KillAll()
	separate = startIn(t, separate.Workdir, nil, "run", "--resume")
	separate.HeldPast(20, limit)
	if separate.sharesProcess() {
		t.Error("separate processes are resumed as one")
	}
	want := separate.Result(limit)
	same := func(t *testing.T, r *fathomRun) {
		t.Helper()
		if got := r.Result(limit); got.ModelHash != want.ModelHash || r.Artifact() != separate.Artifact() {
			t.Errorf("the model is %s, and that of separate processes %s; or their files differ", got.ModelHash, want.ModelHash)
		}
	}

	t.Run("killed", func(t *testing.T) {
		t.Parallel()
		r := start(t, nil, run...)
		for _, step := range []uint64{15, 55} { // before and after the first validation
			r.HeldPast(step, limit)
			if !r.sharesProcess() {
				t.Fatal("the worker and the server are two processes")
			}
			r.Signal(syscall.SIGKILL, r.Child("worker"))
		}
		r.HeldPast(65, limit)
		if r.Child("etcd").PID != r.Child("coordinator").PID {
			t.Fatal("the coordinator and etcd are two processes")
		}
		r.Signal(syscall.SIGKILL, r.Child("coordinator"))
		same(t, r)
		for node, other := range map[string]string{"worker-0": "ps-0", "ps-0": "worker-0", "coordinator": "etcd", "etcd": "coordinator"} {
			if log := r.LogOf(node); !strings.Contains(log, "msg=stopped node="+node) || strings.Contains(log, "node="+other) {
				t.Errorf("the log of %s is not its own:\n%s", node, log)
			}
		}
		var told struct {
			CPU      map[string]float64 `json:"cpu_seconds"`
			Restarts map[string]int     `json:"restarts"`
		}
		if err := json.Unmarshal(r.Stdout.Bytes(), &told); err != nil {
			t.Fatal(err)
		}
		if server, named := told.CPU["ps"]; !named || server != 0 || told.CPU["worker"] <= 0 || told.Restarts["worker-0"] != 2 {
			t.Errorf("%+v, want the CPU time and two restarts as the worker's", told)
		}
	})
	t.Run("resumed as it was, and then in separate processes", func(t *testing.T) {
		t.Parallel()
		r := start(t, nil, run...)
		r.HeldPast(15, limit)
		r.KillAll()
		r = startIn(t, r.Workdir, nil, "run", "--resume")
		r.HeldWithCheckpoint(50, limit)
		if !r.sharesProcess() {
			t.Error("one process is resumed as two")
		}
		r.KillAll()
		r = startIn(t, r.Workdir, nil, "run", "--from-checkpoint", "--ps", "1")
		r.HeldPast(60, limit)
		if r.sharesProcess() {
			t.Error("with --ps 1 the two share a process")
		}
		same(t, r)
	})
}
