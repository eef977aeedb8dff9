//go:build linux

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
)

// await returns when the workers begin their work in the phase, at the step or beyond it. They go on slowly, and
// do not finish the training, until the test waits for the result.
func (r *fathomRun) await(phase proto.Phase, step uint64) {
	r.T.Helper()
	r.HeldWhen(fmt.Sprintf("the job is in %s at step %d", phase, step), limit, func(ctx context.Context) bool {
		s, err := r.status(ctx)
		return err == nil && s.GetPhase() == phase && s.GetStep() >= step
	})
	r.Gate.SlowUpTo(79)
}

func (r *fathomRun) status(ctx context.Context) (*proto.JobStatus, error) {
	all := r.Children("coordinator")
	if len(all) == 0 {
		return nil, os.ErrNotExist
	}
	return statusAt(ctx, all[0].Flag("--listen"), r.Credentials())
}

// statusAt asks a coordinator for the state of its job.
func statusAt(ctx context.Context, coordinator, credentials string) (s *proto.JobStatus, err error) {
	err = ask(ctx, coordinator, credentials, func(ctx context.Context, c proto.ControlClient) error {
		s, err = c.Status(ctx, &proto.StatusRequest{})
		return err
	})
	return s, err
}

// ask calls a coordinator, which costs less than to run a command.
func ask(ctx context.Context, coordinator, credentials string, call func(context.Context, proto.ControlClient) error) error {
	self, err := identity.Load(credentials, nil)
	if err != nil {
		return err
	}
	conn, err := grpc.NewClient(coordinator, grpc.WithTransportCredentials(self.Dialer(identity.Coordinator)))
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return call(ctx, proto.NewControlClient(conn))
}

// flipByte damages one byte in the used part of a file.
func flipByte(t *testing.T, path string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	used := len(bytes.TrimRight(b, "\x00"))
	if used < 200 {
		t.Fatalf("%s has %d bytes, too few to damage one", path, used)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte{b[used/2] ^ 0x10}, int64(used/2)); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

// files returns those of a server's first shard, by name.
func files(t *testing.T, server child, pattern string) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(server.Flag("--data-dir"), "groups", "*", "0", pattern))
	if err != nil || len(found) == 0 {
		t.Fatalf("no %s of %s: %v", pattern, server.Flag("--name"), err)
	}
	return found
}

// scenario starts a job and disturbs it.
type scenario func(t *testing.T, job string) *fathomRun

// during is the scenario of a fault in a job that starts as usual.
func during(fault func(*fathomRun)) scenario {
	return func(t *testing.T, job string) *fathomRun {
		r := start(t, nil, "run", job)
		fault(r)
		return r
	}
}

// changeNothing wants the model of the undisturbed job from every scenario.
func changeNothing(t *testing.T, job string, scenarios map[string]scenario) {
	want := undisturbed(t, job)
	for name, disturbed := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := disturbed(t, writeFile(t, "small.yaml", job))
			if got := r.Result(limit); got.ModelHash != want.ModelHash || got.Metrics["test"] != want.Metrics["test"] {
				t.Errorf("model hash %s and test scores %+v, want %s and %+v", got.ModelHash, got.Metrics["test"], want.ModelHash, want.Metrics["test"])
			}
		})
	}
}

// TestFaultsChangeNothing makes faults in a running cluster of real processes, with three replicas.
// Fault Z01: a leader stands still with pushes under way.
// Fault Z04: etcd stands still.
// Fault T03: the whole machine stands still.
func TestFaultsChangeNothing(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	scenarios := map[string]scenario{}
	scenarios["etcd stands still"] = during(func(r *fathomRun) {
		_, goOn := r.HeldPast(15, limit)
		etcd := r.Children("etcd")
		r.Signal(syscall.SIGSTOP, etcd...)
		goOn()
		r.pause(etcd...)
	})
	scenarios["the whole machine stands still"] = during(func(r *fathomRun) {
		r.SlowBetween(15, 70, limit)
		r.pause(append(r.Everyone(), r.Process.Child())...)
	})
	scenarios["a leader stands still, everything is killed, a byte of a log is flipped"] = during(func(r *fathomRun) {
		victim, _ := r.HeldPast(15, limit)
		r.Signal(syscall.SIGSTOP, victim)
		r.Gate.StopAfter(35)
		<-time.After(2 * time.Second) // the length of the fault
		r.Signal(syscall.SIGCONT, victim)

		r.HeldPast(35, limit)
		r.Signal(syscall.SIGKILL, r.Everyone()...)

		victim, goOn := r.HeldPast(50, limit)
		r.Signal(syscall.SIGSTOP, victim)
		segments := files(r.T, victim, filepath.Join("wal", "*.wal"))
		flipByte(r.T, segments[len(segments)-1])
		r.Signal(syscall.SIGKILL, victim)
		goOn()
	})
	changeNothing(t, smallJob, scenarios)
}

func TestFaultsOfEveryRoleInEveryPhaseChangeNothing(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	scenarios := map[string]scenario{
		"the file system of the servers is full":             fillDisk,
		"servers are killed while they restore a checkpoint": killRestore,
	}
	faults := map[string]func(*fathomRun){}
	addPhases(faults)
	for name, fault := range faults {
		scenarios[name] = during(fault)
	}
	// An evaluation is long, so that a fault falls into it.
	changeNothing(t, strings.Replace(smallJob, "valid_rows: 3000", "valid_rows: 100000", 1), scenarios)
}

// addPhases adds SIGKILL and SIGSTOP of every role in every phase.
func addPhases(scenarios map[string]func(*fathomRun)) {
	phases := map[string]func(*fathomRun){
		"while it starts":    func(r *fathomRun) { r.await(proto.Phase_PHASE_STARTING, 0) },
		"while it trains":    func(r *fathomRun) { r.await(proto.Phase_PHASE_TRAINING, 20) },
		"while it evaluates": func(r *fathomRun) { r.await(proto.Phase_PHASE_EVALUATING, 1) },
	}
	for phase, reached := range phases {
		for _, role := range []string{"etcd", "coordinator", "ps", "worker"} {
			scenarios[fmt.Sprintf("kill -9 %s %s", role, phase)] = func(r *fathomRun) {
				reached(r)
				r.Signal(syscall.SIGKILL, r.Children(role)[0])
			}
			scenarios[fmt.Sprintf("kill -9 every %s %s", role, phase)] = func(r *fathomRun) {
				reached(r)
				r.Signal(syscall.SIGKILL, r.Children(role)...)
			}
			scenarios[fmt.Sprintf("stop %s %s", role, phase)] = func(r *fathomRun) {
				reached(r)
				r.pause(r.Children(role)[0])
			}
		}
	}
	scenarios["stop all servers while it trains"] = func(r *fathomRun) {
		phases["while it trains"](r)
		r.pause(r.Children("ps")...)
	}
	scenarios["stop a worker and the coordinator while it trains"] = func(r *fathomRun) {
		phases["while it trains"](r)
		r.pause(r.Children("worker")[0], r.Children("coordinator")[0])
	}
}

// pause stops processes for longer than every patience.
func (r *fathomRun) pause(victims ...child) {
	r.T.Helper()
	r.Signal(syscall.SIGSTOP, victims...)
	<-time.After(6 * time.Second) // the length of the fault
	r.Signal(syscall.SIGCONT, victims...)
}

// killRestore goes on from a checkpoint and kills every server as soon as it runs,
// which is before or while it reads the checkpoint.
func killRestore(t *testing.T, job string) *fathomRun {
	r := startIn(t, killedRun(t, job, 50), nil, "run", "--from-checkpoint")
	killed := map[string]bool{}
	for end := time.Now().Add(limit); len(killed) < 3; {
		if time.Now().After(end) {
			t.Fatalf("servers killed within %v: %v", limit, killed)
		}
		for _, c := range r.Children("ps") {
			if !killed[c.Flag("--name")] {
				r.Signal(syscall.SIGKILL, c)
				killed[c.Flag("--name")] = true
			}
		}
	}
	return r
}

// fillDisk runs the job on a small file system, fills it while it trains, and
// makes room again.
func fillDisk(t *testing.T, job string) *fathomRun {
	if os.Getuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=512m"); err != nil {
		t.Skipf("mount a file system in memory: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	r := startIn(t, filepath.Join(dir, "run"), nil, "run", job)
	_, atFullSpeed := r.SlowBetween(30, 70, limit) // so that the job is not over before the disk is full
	filler := filepath.Join(dir, "filler")
	f, err := os.Create(filler)
	if err != nil {
		t.Fatal(err)
	}
	block := make([]byte, 1<<20)
	for err == nil {
		_, err = f.Write(block)
	}
	if !strings.Contains(err.Error(), "no space") {
		t.Fatal(err)
	}
	f.Close()
	<-time.After(3 * time.Second) // the length of the fault
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	atFullSpeed()
	return r
}
