package coordinator

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/job"
)

// eventually waits for a condition, in virtual time.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(10 * time.Minute); !holds(); time.Sleep(tick) { // virtual
		if time.Now().After(end) {
			t.Fatalf("never: %s", what)
		}
	}
}

// awaitInitial waits until the job that a coordinator was started with is in a state.
func awaitInitial(t *testing.T, ctl *control.Control, until func(*proto.JobStatus) bool) (s *proto.JobStatus) {
	t.Helper()
	eventually(t, "the job is as wanted", func() bool {
		s, _ = ctl.Status(t.Context(), "")
		return s != nil && until(s)
	})
	return s
}

func (f *folder) Newest(_ context.Context, location string) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if location != f.place {
		return "", nil
	}
	return f.models[f.newest], nil
}

func (f *folder) PublishJob(ctx context.Context, models string, s *proto.JobStatus, checkpoint string, o follower.PublishOptions) (string, error) {
	return models + "/" + s.GetJob(), f.Publish(ctx, models, s.GetJob(), checkpoint, o.JobFile)
}

// TestAnInitialJobContinuesFromItsOwnCheckpointsOnly after the store is lost.
func TestAnInitialJobContinuesFromItsOwnCheckpointsOnly(t *testing.T) {
	for _, tc := range []struct {
		what, name, data string
		change           func(*job.Job)
		from             string
	}{
		{"the same job", "first", "d", nil, "14"},
		{"another name", "second", "d", nil, ""},
		{"other data", "first", "e", nil, ""},
		{"other settings", "first", "d", func(j *job.Job) { j.Spec.Train.Seed++ }, ""},
	} {
		inBubble(t, func(t *testing.T, c *cluster) {
			dir := t.TempDir()
			ctl, stop := c.fresh(Config{Submit: spec(t, "first", into(dir, func(j *job.Job) { j.Spec.Checkpoint.EverySteps = 7 }))}, "d")
			want := awaitInitial(t, ctl, inPhase(proto.Phase_PHASE_DONE))
			stop()
			ctl, _ = c.fresh(Config{Submit: spec(t, tc.name, into(dir, tc.change))}, tc.data)
			got := awaitInitial(t, ctl, inPhase(proto.Phase_PHASE_DONE))
			if step := strings.TrimLeft(filepath.Base(got.GetRestoredFrom()), ".0"); step != tc.from {
				t.Errorf("%s: continued from %q, want step %q", tc.what, got.GetRestoredFrom(), tc.from)
			}
			if got.GetModelHash() != want.GetModelHash() || len(got.GetScores()) != len(want.GetScores()) {
				t.Errorf("%s: %v\nwant %v", tc.what, got, want)
			}
		})
	}
}

// Such a job may have been written by hand, and get restore_best from the defaults.
func TestAnInitialJobOnOneMachineHasAPlaceForItsBestModel(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir := t.TempDir()
		ctl, _ := c.fresh(Config{Submit: spec(t, "first", func(j *job.Job) { j.Spec.Train.RestoreBest = true }), LocalDir: dir}, "d")
		made := awaitInitial(t, ctl, inPhase(proto.Phase_PHASE_DONE)).GetCheckpoints()
		if len(made) == 0 || !strings.HasPrefix(made[0].GetLocation(), dir) {
			t.Errorf("the checkpoints are %v, want them in %s", made, dir)
		}
	})
}

func published(s *proto.JobStatus) bool { return s.GetPublication().GetModel() != "" }

// TestAnInitialJobIsPublishedOnce: failures are told and tried again, and the next leader leaves the place alone.
func TestAnInitialJobIsPublishedOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		f := &folder{models: map[string]string{}, fails: 2}
		cfg := Config{Submit: spec(t, "first", nil), Publish: t.TempDir(), Storage: f}
		ctl, stop := c.fresh(cfg, "d")
		awaitInitial(t, ctl, func(s *proto.JobStatus) bool {
			return strings.Contains(s.GetPublication().GetError(), "does not answer")
		})
		awaitInitial(t, ctl, published)
		stop()
		if !strings.HasPrefix(f.models["first"], filepath.Join(cfg.Publish, "checkpoints")) {
			t.Errorf("published from %s", f.models["first"])
		}
		f.newest = "of another job"
		cfg.Node, cfg.Store = "c1", c.memory.Open()
		c.coordinatorOf(cfg)
		time.Sleep(time.Minute) // virtual
		awaitInitial(t, c.control("c1"), published)
		if f.newest != "of another job" {
			t.Errorf("the next leader has published it again")
		}
	})
}

func TestAPublicationThatFailsCountsAsAWaitForStorage(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		f := &folder{models: map[string]string{}, fails: 1000}
		s, _ := c.coordinatorOf(Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Submit: spec(t, "first", nil), Publish: t.TempDir(), Storage: f})
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		awaitInitial(t, c.control("c0"), func(s *proto.JobStatus) bool { return s.GetPublication().GetError() != "" })
		time.Sleep(time.Minute) // virtual
		if waited := testutil.ToFloat64(s.metrics.outage.WithLabelValues()); waited < 50 {
			t.Errorf("the metric is %v s after a minute", waited)
		}
	})
}

// TestAJobIsPublishedAfterItsEnd, though it has made no checkpoint and names no place for one.
func TestAJobIsPublishedAfterItsEnd(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		cfg := Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Submit: spec(t, "first", nil)}
		_, stop := c.coordinatorOf(cfg)
		c.servers("c0", "c1")
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		want := awaitInitial(t, c.control("c0"), inPhase(proto.Phase_PHASE_DONE))
		stop()
		cfg.Node, cfg.Store, cfg.Publish, cfg.Storage = "c1", c.memory.Open(), t.TempDir(), &folder{models: map[string]string{}}
		c.coordinatorOf(cfg)
		awaitInitial(t, c.control("c1"), published)
		if all := manifests(t, cfg.Publish); len(all) != 1 || all[0].Step != want.GetStep() {
			t.Errorf("checkpoints of the steps %v, want %d", steps(all), want.GetStep())
		}
	})
}

// TestAPlaceThatCannotTakeTheModelIsRefusedBeforeTheTraining, until it can.
func TestAPlaceThatCannotTakeTheModelIsRefusedBeforeTheTraining(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir, f := twoModels(t, c)
		ctl, _ := c.fresh(Config{Submit: spec(t, "first", nil), Publish: dir, Storage: f}, "d")
		eventually(t, "the status has the refusal", func() bool {
			_, err := ctl.Status(t.Context(), "first")
			return status.Code(err) == codes.InvalidArgument && strings.Contains(err.Error(), "which follows files")
		})
		if err := os.Remove(filepath.Join(dir, follower.ListName)); err != nil {
			t.Fatal(err)
		}
		awaitInitial(t, ctl, published)
		if err := follower.CheckModels(t.Context(), f.models["first"]); err == nil || !strings.Contains(err.Error(), "is itself a model") {
			t.Errorf("the folder of one model: %v", err)
		}
	})
}

func TestAChangedFileOfASubmittedJobIsReported(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		for i, keep := range []int{3, 3, 4} { // it does not change the model
			node := fmt.Sprint("c", i)
			_, stop := c.coordinatorOf(Config{Node: node, Store: c.memory.Open(), Logger: c.log, Submit: spec(t, "first", func(j *job.Job) { j.Spec.Checkpoint.Keep = keep })})
			time.Sleep(time.Minute) // virtual
			s := awaitInitial(t, c.control(node), func(*proto.JobStatus) bool { return true })
			if reported := len(s.GetNotices()) > 0; reported != (keep == 4) {
				t.Errorf("start %d has the notices %v", i, s.GetNotices())
			}
			stop()
		}
	})
}
