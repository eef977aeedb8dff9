//go:build linux

package e2e

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
)

// coordinatorAddress reads where the run's coordinator is.
func (r *fathomRun) coordinatorAddress() string {
	r.T.Helper()
	servers := r.Children("ps")
	if len(servers) == 0 {
		r.T.Fatal("no server runs")
	}
	return servers[0].Flag("--coordinator")
}

// cli runs a command against the cluster of the run and returns what it printed.
func (r *fathomRun) cli(args ...string) string {
	r.T.Helper()
	out, _ := cli(r.T, 0, append(args, "--coordinator", r.coordinatorAddress(), "--credentials", r.Credentials())...)
	return out
}

// servers asks the coordinator for the replicas of every server, and for the job's status line.
func (r *fathomRun) servers() (replicas map[string]uint32, detail string) {
	r.T.Helper()
	replicas = map[string]uint32{}
	err := ask(r.T.Context(), r.coordinatorAddress(), r.Credentials(), func(ctx context.Context, c proto.ControlClient) error {
		all, err := c.Nodes(ctx, &proto.NodesRequest{})
		if err != nil {
			return err
		}
		for _, n := range all.GetNodes() {
			if n.GetRole() == "ps" {
				replicas[n.GetNode()] = n.GetReplicas()
			}
		}
		s, err := c.Status(ctx, &proto.StatusRequest{})
		detail = s.GetPhase().String() + ": " + s.GetDetail()
		return err
	})
	if err != nil {
		return nil, err.Error()
	}
	return replicas, detail
}

// until waits for a condition while the run goes on.
func (r *fathomRun) until(what string, ok func() bool) {
	r.T.Helper()
	deadline := time.After(limit)
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-r.Done:
			r.T.Fatalf("the run ended before: %s", what)
		case <-deadline:
			replicas, detail := r.servers()
			r.T.Fatalf("not within %v: %s; the job is %s, the servers have %v replicas", limit, what, detail, replicas)
		case <-tick.C:
		}
	}
}

// settled waits until no group changes and the servers hold what is wanted.
func (r *fathomRun) settled(what string, replicas map[string]uint32) {
	r.T.Helper()
	r.until(what, func() bool {
		now, detail := r.servers()
		return maps.Equal(now, replicas) && !strings.Contains(detail, "shards replace a replica")
	})
}

func kill(t *testing.T, c child, s syscall.Signal) {
	t.Helper()
	if err := syscall.Kill(c.PID, s); err != nil {
		t.Fatal(err)
	}
}

// Servers lose their disks, join, are drained and die in the majority while a
// job trains: the model is that of the undisturbed run.
// Fault K09: a server dies that a replica leaves.
func TestServersComeAndGoWhileTraining(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job := writeFile(t, "small.yaml", smallJob)
	const epochs = "spec.train.epochs=5" // 200 steps
	want := undisturbed(t, smallJob, epochs)
	r := start(t, nil, "run", job, "--set", epochs, "--shards", "4")
	victim, atFullSpeed := r.SlowBetween(10, 140, limit)
	kill(t, victim, syscall.SIGKILL)
	if err := os.RemoveAll(victim.Flag("--data-dir")); err != nil {
		t.Fatal(err)
	}
	r.until("the wiped server is given new replicas", func() bool { return replicaFolder(t, victim, ".1") })
	r.settled("they have become voters", map[string]uint32{"ps-0": 4, "ps-1": 4, "ps-2": 4})
	t.Log("the wiped server is replaced")

	extra := filepath.Join(t.TempDir(), "ps-3")
	cli(t, 0, "certs", "issue", "ps", "ps-3", "--ca", filepath.Join(r.Workdir, "credentials", "ca"), "--host", "127.0.0.1", "--out", extra)
	start(t, nil, "ps", "--name", "ps-3", "--listen", "127.0.0.1:0", "--data-dir", t.TempDir(),
		"--coordinator", r.coordinatorAddress(), "--credentials", extra)
	r.settled("the new server holds its share", map[string]uint32{"ps-0": 3, "ps-1": 3, "ps-2": 3, "ps-3": 3})
	t.Log("the new server has its share")

	r.cli("node", "drain", "ps-0", "--wait")
	r.settled("the drained server is empty", map[string]uint32{"ps-0": 0, "ps-1": 4, "ps-2": 4, "ps-3": 4})
	t.Log("the drained server is empty")

	for _, s := range r.Children("ps") {
		if s.Flag("--name") != "ps-0" { // two of three
			kill(t, s, syscall.SIGKILL)
		}
	}
	atFullSpeed()
	got := r.Result(limit)
	if got.ModelHash != want.ModelHash {
		t.Errorf("model hash %s, want %s", got.ModelHash, want.ModelHash)
	}
}

// replicaFolder reports whether the server has a replica with such a number.
func replicaFolder(t *testing.T, c child, number string) bool {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(c.Flag("--data-dir"), "groups", "*", "*"+number))
	if err != nil {
		t.Fatal(err)
	}
	return len(found) > 0
}

// Go derives GOMAXPROCS from a container's CPU limit, so the variable stands in for one.
func TestWorkersShareTheProcessorsThatAreAllowed(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	r := start(t, []string{"GOMAXPROCS=6"}, "run", writeFile(t, "job.yaml", smallJob))
	r.Gate.StopAfter(0)
	if got := r.Child("worker").Flag("--threads"); got != "3" {
		t.Errorf("each of 2 workers has %s threads of 6", got)
	}
	r.Result(limit)
}
