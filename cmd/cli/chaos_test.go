package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/cmd/internal/chaos"
	"github.com/fathom-train/fathom/cmd/internal/train"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

func TestChaosRefusesABadCommandLine(t *testing.T) {
	for _, f := range []chaos.Options{{Faults: 0}, {Faults: 1, Hash: "abc"}} {
		if err := (&chaosFlags{Options: f}).check(); app.ExitCode(err) != app.ExitInput {
			t.Errorf("%+v is refused with %v", f, err)
		}
	}
}

func TestChaosNeedsProcessesThatTakeSignals(t *testing.T) {
	a, _, errs := newTestApp(t, &fakeControl{watched: []*proto.JobStatus{jobtest.Done()}})
	a.StartCluster = func(context.Context, *job.Job, string, train.Options, func(string, int)) (train.Cluster, error) {
		return &fakeCluster{}, nil
	}
	code := execute(a, []string{"chaos", writeJob(t, jobtest.Spec), "--hash", strings.Repeat("0", 32), "--workdir", filepath.Join(t.TempDir(), "work")})
	if code != app.ExitFailed || !strings.Contains(errs.String(), "cannot be signalled") {
		t.Errorf("exit code %d, errors:\n%s", code, errs.String())
	}
}

// killableCluster is a fake whose processes take signals.
type killableCluster struct{ *fakeCluster }

func (killableCluster) Signal(string, syscall.Signal) error { return nil }

// What was found out is told also when the cluster did not stop in order. The
// servers' data are deleted when all went well only.
func TestChaosReportsBeforeItComplains(t *testing.T) {
	for name, stopErr := range map[string]error{"in order": nil, "killed": errors.New("ps-0 had to be killed")} {
		t.Run(name, func(t *testing.T) {
			a, out, errs := newTestApp(t, &fakeControl{watched: []*proto.JobStatus{jobtest.Done()}})
			c := killableCluster{&fakeCluster{stopErr: stopErr}}
			a.StartCluster = func(_ context.Context, _ *job.Job, dir string, _ train.Options, _ func(string, int)) (train.Cluster, error) {
				return c, os.MkdirAll(filepath.Join(dir, train.DataDir, "ps-0"), 0o700)
			}
			dir := filepath.Join(t.TempDir(), "work")
			code := execute(a, []string{"chaos", writeJob(t, jobtest.Spec), "--faults", "2", "--workdir", dir})
			if !strings.Contains(out.String(), "the same model") || c.stopped != 2 {
				t.Errorf("stopped %d times, printed:\n%s", c.stopped, out.String())
			}
			data, err := filepath.Glob(filepath.Join(dir, "*", train.DataDir))
			if err != nil {
				t.Fatal(err)
			}
			if stopErr == nil && (code != app.ExitDone || len(data) != 0) {
				t.Errorf("exit code %d, left are %v: %s", code, data, errs.String())
			}
			if stopErr != nil && (code != app.ExitFailed || len(data) != 2 || !strings.Contains(errs.String(), stopErr.Error())) {
				t.Errorf("exit code %d, left are %v: %s", code, data, errs.String())
			}
		})
	}
}
