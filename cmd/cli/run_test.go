package cli

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/show/profile"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// fakeCluster is a local cluster without processes.
type fakeCluster struct {
	job       *job.Job
	dir       string
	dead      chan error
	died      map[string]int
	stopErr   error
	stopped   int
	killed    int
	options   train.Options
	endpoints profile.Endpoints
}

func (c *fakeCluster) told(j *job.Job, dir string, o train.Options) map[string]int {
	c.job, c.dir, c.options = j, dir, o
	return c.died
}

func (c *fakeCluster) Coordinators() []string     { return []string{"c:1"} }
func (c *fakeCluster) Identity() *identity.Source { return nil }
func (c *fakeCluster) Failed() <-chan error       { return c.dead }
func (c *fakeCluster) Restarts() map[string]int   { return c.died }
func (c *fakeCluster) Metrics() profile.Endpoints { return c.endpoints }
func (c *fakeCluster) Kill()                      { c.killed++ }
func (c *fakeCluster) Stop() (map[string]float64, error) {
	c.stopped++
	return map[string]float64{"etcd": 1, "ps": 3}, c.stopErr
}

// runCommand runs `fathom run` of the small job on the cluster.
func runCommand(t *testing.T, a *app.App, c interface {
	train.Cluster
	told(*job.Job, string, train.Options) map[string]int
}, args ...string) (code int, dir string) {
	t.Helper()
	a.StartCluster = func(_ context.Context, j *job.Job, dir string, o train.Options, restarted func(string, int)) (train.Cluster, error) {
		for p, n := range c.told(j, dir, o) {
			restarted(p, n)
		}
		return c, os.MkdirAll(filepath.Join(dir, train.DataDir, "ps-0"), 0o700)
	}
	dir = filepath.Join(t.TempDir(), "work")
	return execute(a, append([]string{"run", writeJob(t, jobtest.Spec), "--workdir", dir}, args...)), dir
}

// TestRunWithoutItsPage: another process has the port.
func TestRunWithoutItsPage(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for format, want := range map[string]string{"text": "this run has no page", "json": `"event":"page"`} {
		a, _, errs := newTestApp(t, &fakeControl{watched: []*proto.JobStatus{jobtest.Done()}})
		code, _ := runCommand(t, a, &fakeCluster{}, "-o", format, "--page", taken.Addr().String())
		if code != 0 || !strings.Contains(errs.String(), want) || !strings.Contains(errs.String(), "address already in use") {
			t.Errorf("%s: code %d, told:\n%s", format, code, errs)
		}
	}
}

func TestRunTrainsAndReports(t *testing.T) {
	t.Parallel()
	f := &fakeControl{watched: []*proto.JobStatus{jobtest.Training(1), jobtest.Done()}}
	a, out, errs := newTestApp(t, f)
	c := &fakeCluster{died: map[string]int{"ps-1": 1}}
	code, dir := runCommand(t, a, c, "-o", "json", "--workers", "5", "--set", "spec.train.epochs=3")
	if code != 0 {
		t.Fatalf("code %d, errors:\n%s", code, errs.String())
	}
	if c.job.Spec.Cluster.Workers != 5 || c.job.Spec.Cluster.PS != 3 || c.job.Spec.Train.Epochs != 3 {
		t.Errorf("started %+v with %d epochs", c.job.Spec.Cluster, c.job.Spec.Train.Epochs)
	}
	var printed, written report.Result
	text, err := os.ReadFile(filepath.Join(dir, "result.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(json.Unmarshal([]byte(out.String()), &printed), json.Unmarshal(text, &written)); err != nil {
		t.Fatalf("%v in\n%s\nor\n%s", err, out.String(), text)
	}
	if d := cmp.Diff(printed, written); d != "" {
		t.Errorf("printed and written results differ:\n%s", d)
	}
	if d := cmp.Diff(map[string]float64{"etcd": 1, "ps": 3, "worker": 4, "command": max(written.CPUSeconds["command"], 1e-9)}, written.CPUSeconds); d != "" || written.Restarts["ps-1"] != 1 {
		t.Errorf("restarts %v, cpu seconds (-want +got):\n%s", written.Restarts, d)
	}
	for line := range strings.Lines(errs.String()) {
		if !json.Valid([]byte(line)) {
			t.Errorf("progress line %q is not JSON", line)
		}
	}
	if !strings.Contains(errs.String(), `"process":"ps-1","restarts":1`) {
		t.Errorf("the restart was not told:\n%s", errs.String())
	}
	if _, err := os.Stat(filepath.Join(dir, train.DataDir)); !errors.Is(err, os.ErrNotExist) || c.stopped != 1 || c.killed != 0 {
		t.Errorf("data %v, stopped %d times, killed %d times", err, c.stopped, c.killed)
	}
}

func TestRunKeepsTheDataWhenAsked(t *testing.T) {
	t.Parallel()
	a, out, errs := newTestApp(t, &fakeControl{watched: []*proto.JobStatus{jobtest.Done()}})
	code, dir := runCommand(t, a, &fakeCluster{}, "--keep")
	if _, err := os.Stat(filepath.Join(dir, train.DataDir)); err != nil || code != 0 {
		t.Errorf("code %d, data %v", code, err)
	}
	if !strings.Contains(errs.String(), "working in "+dir) || !strings.Contains(out.String(), "small: done in") {
		t.Errorf("output %q, errors %q", out.String(), errs.String())
	}
}

func TestRunThatFails(t *testing.T) {
	t.Parallel()
	dead := make(chan error, 1)
	dead <- errors.New("ps-1 ended 5 times")
	for name, c := range map[string]struct {
		last    *proto.JobStatus
		cluster fakeCluster
		code    int
		errs    []string
	}{
		"job":     {&proto.JobStatus{Job: "small", Phase: proto.Phase_PHASE_FAILED, Error: "no space"}, fakeCluster{}, 1, []string{"small failed: no space", "logs are in"}},
		"data":    {&proto.JobStatus{Job: "small", Phase: proto.Phase_PHASE_FAILED, Error: "x.csv:3", ErrorIsInput: true}, fakeCluster{}, 64, []string{"x.csv:3"}},
		"process": {jobtest.Training(1), fakeCluster{dead: dead}, 1, []string{"ps-1 ended 5 times"}},
		"stop":    {jobtest.Done(), fakeCluster{stopErr: errors.New("etcd does not stop")}, 1, []string{"etcd does not stop"}},
	} {
		f := &fakeControl{watched: []*proto.JobStatus{c.last}, wait: c.cluster.dead != nil}
		a, out, errs := newTestApp(t, f)
		code, dir := runCommand(t, a, &c.cluster)
		if code != c.code || out.String() != "" || c.cluster.stopped != 1 {
			t.Errorf("%s: code %d, output %q, stopped %d times", name, code, out.String(), c.cluster.stopped)
		}
		for _, want := range c.errs {
			if !strings.Contains(errs.String(), want) {
				t.Errorf("%s: %q is missing in:\n%s", name, want, errs.String())
			}
		}
		if _, err := os.Stat(filepath.Join(dir, "result.json")); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: result.json was written: %v", name, err)
		}
	}
}

// Fault K24: a run is interrupted.
func TestRunInterrupted(t *testing.T) {
	t.Parallel()
	f := &fakeControl{watched: []*proto.JobStatus{jobtest.Training(1)}, wait: true}
	a, _, errs := newTestApp(t, f)
	f.told = func() { a.Interrupts.Raise() }
	c := &fakeCluster{}
	code, dir := runCommand(t, a, c)
	if code != app.ExitInterrupted || c.stopped != 1 || len(f.canceled) != 0 || !strings.Contains(errs.String(), "fathom run --resume --workdir "+dir) {
		t.Errorf("code %d, stopped %d times, cancelled %v, errors:\n%s", code, c.stopped, f.canceled, errs.String())
	}
	if a.Interrupts.Raise(); c.killed != 1 {
		t.Error("a second interrupt must kill the cluster")
	}
}

func TestRunRefusesAUsedDirectory(t *testing.T) {
	t.Parallel()
	a, _, errs := newTestApp(t, nil)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "x"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if code := execute(a, []string{"run", writeJob(t, jobtest.Spec), "--workdir", dir}); code != app.ExitInput || !strings.Contains(errs.String(), "not empty") {
		t.Errorf("code %d, errors %q", code, errs.String())
	}
}

func TestRunMakesADirectoryOfItsOwn(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	dir, err := train.MakeWorkdir("")
	if err != nil || filepath.Dir(dir) != os.TempDir() {
		t.Errorf("made %s, %v", dir, err)
	}
}

func TestRunShowsWhereTheTimeWent(t *testing.T) {
	t.Parallel()
	a, out, errs := newTestApp(t, &fakeControl{watched: []*proto.JobStatus{jobtest.Done()}})
	c, dir := &fakeCluster{}, filepath.Join(t.TempDir(), "profiles")
	if code, _ := runCommand(t, a, c, "--profile", dir); code != 0 {
		t.Fatalf("code %d: %s", code, errs.String())
	}
	if c.options.ProfileDir != dir || !strings.Contains(out.String(), "stage of a lane") {
		t.Errorf("the processes were told to write profiles to %q, and the run:\n%s", c.options.ProfileDir, out.String())
	}
}
