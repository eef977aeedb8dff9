package cli

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
)

// troubledFollower is a cluster whose follower cannot go on, and whose newest job trains until some time.
type troubledFollower struct {
	control.API
	trainsUntil time.Time
}

func (troubledFollower) Following(context.Context) (*proto.Follower, error) {
	return &proto.Follower{Trouble: "the disk is full"}, nil
}

func (c troubledFollower) Status(context.Context, string) (*proto.JobStatus, error) {
	if time.Now().Before(c.trainsUntil) {
		return &proto.JobStatus{Phase: proto.Phase_PHASE_TRAINING}, nil
	}
	return &proto.JobStatus{Phase: proto.Phase_PHASE_DONE}, nil
}

func TestLastingTroubleEndsOnceButNotItsJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &app.App{Out: new(bytes.Buffer), Now: time.Now}
		c := troubledFollower{trainsUntil: time.Now().Add(10 * time.Minute)}
		err := catchUp(t.Context(), a, c, new(job.Job), "run", app.OutputText)
		if app.ExitCode(err) != app.ExitFailed || !strings.Contains(err.Error(), "the disk is full") {
			t.Errorf("it ends with %v", err)
		}
		if waited := time.Since(c.trainsUntil).Round(time.Minute); waited != troublePatience {
			t.Errorf("it ends %s after the job", waited)
		}
	})
}

func TestAnEditOfAFollowersJobCounts(t *testing.T) {
	const text = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: m},
spec: {data: {format: csv, train: ["*.csv"], fields: [{name: a}]}, model: {name: lr}}}`
	named := filepath.Join(t.TempDir(), "job.yaml")
	dir := t.TempDir()
	stored := filepath.Join(dir, "job.yaml")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	edit := func(old, to string) {
		t.Helper()
		was, err := os.ReadFile(stored)
		must(err)
		must(os.WriteFile(stored, bytes.Replace(was, []byte(old), []byte(to), 1), 0o600))
	}
	// start resumes if it has no sets.
	start := func(batch int, seed uint64, says string, sets ...string) {
		t.Helper()
		var said bytes.Buffer
		a := &app.App{Err: &said, Interrupts: app.NewInterrupts(t.Context())}
		f := &runFlags{output: app.OutputText, job: app.JobFlags{Follow: true}}
		var j *job.Job
		var err error
		if sets == nil {
			_, j, err = resumeFollowing(a, dir, f)
		} else {
			_, j, err = prepareFollowing(t.Context(), a, named, sets, dir, f)
		}
		must(err)
		if got := j.Spec.Train; got.BatchSize != batch || got.Seed != seed || !strings.Contains(said.String(), says) || says == "" && said.Len() > 0 {
			t.Errorf("batch size %d and seed %d, want %d and %d; it says %q, want %q", got.BatchSize, got.Seed, batch, seed, &said, says)
		}
	}
	must(os.WriteFile(named, []byte(text), 0o600))
	start(32, 1, "", "train.batch_size=32", "train.seed=1")
	start(64, 1, "", "train.batch_size=64", "train.seed=1")
	start(64, 1, "")
	edit("batch_size: 64", "batch_size: 96")
	start(96, 1, "with your edits")
	start(96, 1, "was edited", "train.batch_size=64", "train.seed=1")
	start(96, 2, "was edited", "train.batch_size=64", "train.seed=2")
	start(96, 2, "with your edits")
	must(os.Remove(stored))
	start(64, 2, "", "train.batch_size=64", "train.seed=2")

	must(os.Remove(filepath.Join(dir, "started.json"))) // as an earlier release has left it
	edit("batch_size: 64", "batch_size: 128")
	start(64, 2, "job.old.yaml", "train.batch_size=64", "train.seed=2")
	must(os.Rename(filepath.Join(dir, "job.old.yaml"), stored))
	start(128, 2, "was edited", "train.batch_size=64", "train.seed=2")
}
