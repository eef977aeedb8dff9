package sim

import (
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker"
)

// logOf is the log of a test's cluster.
func logOf(t *testing.T) *slog.Logger {
	if *logs {
		return slog.New(slog.NewTextHandler(t.Output(), nil))
	}
	return slog.New(slog.DiscardHandler)
}

// team is a standing cluster that gets several jobs.
type team struct {
	*cluster
	t *testing.T
}

func withTeam(t *testing.T, before func(*cluster), do func(c team)) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(&verdict{}, rand.New(&lockedSource{src: rand.NewPCG(1, 1)}), t.TempDir(), logOf(t), newTruth(), schedule{}, before, func(c *cluster) {
			// Otherwise calls are compared with those of one and the same job.
			c.timing = &timing{scenario: typical(), lanes: 1, free: map[resource]time.Time{}}
			c.worker = func(cfg *worker.Config) { cfg.StandIn = nil }
			c.replaceAfter = 5 * time.Second
		})
		defer c.stop()
		var err error
		c.ctl, err = c.control()
		must(t, err)
		defer c.ctl.Close()
		time.Sleep(time.Second) // all have joined
		do(team{c, t})
	})
}

// submit queues a variant of the usual job, and returns the coordinator's warnings.
func (c team) submit(name string, change func(*job.Spec)) string {
	c.change = func(j *job.Job) {
		j.Metadata.Name = name
		change(&j.Spec)
	}
	reply, err := c.ctl.Enqueue(c.t.Context(), &proto.SubmitRequest{Spec: c.small(2), Keep: true})
	must(c.t, err)
	return strings.Join(reply.GetWarnings(), "\n")
}

// reaches waits for a job to be in a phase.
func (c team) reaches(name string, phase proto.Phase) *proto.JobStatus {
	c.t.Helper()
	s := c.await(c.ctl, name, 2*time.Minute, func(s *proto.JobStatus) bool { return s.GetPhase() == phase })
	if s.GetPhase() != phase {
		c.t.Fatalf("job %s is in %s, want %s: %s", name, s.GetPhase(), phase, s.GetDetail())
	}
	return s
}

func (c team) restart(role string) {
	for _, name := range c.size.names(role) {
		c.kill(c.node(name), false)
		c.start(c.node(name))
	}
}

func (c team) contains(text, want string) {
	c.t.Helper()
	if !strings.Contains(text, want) {
		c.t.Errorf("got %q, want %q in it", text, want)
	}
}

// holds checks that the servers have the model of a job.
func (c team) holds(name string) {
	c.t.Helper()
	time.Sleep(5 * time.Second) // for the reports to a new leader
	groups, err := c.ctl.Groups(c.t.Context(), name)
	must(c.t, err)
	for _, r := range groups.GetReplicas() {
		if r.GetTrouble() != "" || r.GetVersion() != groups.GetFinalVersion() {
			c.t.Errorf("a replica of job %s is %v", name, r)
		}
	}
}

func TestAFinishedModelOutlivesJobsThatNeverTrain(t *testing.T) {
	withTeam(t, func(*cluster) {}, func(c team) {
		c.change = func(j *job.Job) {
			j.Metadata.Name = "first"
			j.Spec.Checkpoint.Dir = ""
		}
		_, err := c.ctl.Submit(c.t.Context(), c.small(2)) // without Keep, as a program does that exports the model itself
		must(c.t, err)
		c.submit("mistyped", func(s *job.Spec) { s.Data.Train = []string{"trian.csv"} })
		failed := c.reaches("mistyped", proto.Phase_PHASE_FAILED)
		if took := time.Duration(failed.GetEndedUnixNano() - failed.GetStartedUnixNano()); took > time.Second || !failed.GetErrorIsInput() {
			t.Errorf("bad data have failed the job after %s: %v", took, failed)
		}
		c.holds("first")
		c.contains(c.submit("large", func(s *job.Spec) { s.Cluster.PS = 2 * c.size.servers }), "lets other jobs pass")
		c.reaches("large", proto.Phase_PHASE_STARTING)
		c.restart(roleCoordinator)
		c.holds("first")

		c.submit("next", func(*job.Spec) {})
		next := c.reaches("next", proto.Phase_PHASE_DONE)
		if kept := next.GetCheckpoints(); len(kept) != 1 || kept[0].GetStateHash() != next.GetModelHash() {
			t.Errorf("the model has the checkpoints %v", kept)
		}
		// One more server makes a majority, and the job that was passed over ends last.
		c.start(c.node(spareServer))
		c.contains(c.reaches("large", proto.Phase_PHASE_DONE).GetModelHash(), next.GetModelHash())
		c.restart(roleCoordinator)
		c.holds("large")
	})
}

func TestAModelThatCannotBeKeptDoesNotBlockTheQueue(t *testing.T) {
	withTeam(t, func(*cluster) {}, func(c team) {
		for _, name := range []string{"first", "second"} {
			c.submit(name, func(s *job.Spec) {
				s.Checkpoint.Dir = filepath.Join(os.DevNull, "checkpoints")
				s.Cluster.OutageMinutes = 1
			})
		}
		c.submit("next", func(*job.Spec) {})
		next := c.reaches("next", proto.Phase_PHASE_DONE)
		for _, name := range []string{"first", "second"} {
			failed := c.reaches(name, proto.Phase_PHASE_FAILED)
			c.contains(failed.GetError(), "not a directory")
			if failed.GetEndedUnixNano() < next.GetEndedUnixNano() {
				t.Errorf("job %s has held up the queue until its end", name)
			}
		}
	})
}

// The experiment reads the follower's folder, which grows while it waits. All its workers and coordinators are replaced meanwhile.
func TestAFollowerInterruptsAnExperiment(t *testing.T) {
	train := func(interrupted bool) (hashes []string) {
		files := writeFollowed(t)[:2]
		folder := t.TempDir()
		must(t, os.Link(files[0], filepath.Join(folder, "0.csv")))
		f := &following{wrong: &verdict{}, files: files, paused: true}
		withTeam(t, func(c *cluster) { c.storage = f.storage }, func(c team) {
			c.change = func(j *job.Job) {
				j.Spec.Data = job.Data{Root: folder, Format: "csv", Train: files, Fields: j.Spec.Data.Fields}
				j.Spec.Train.Epochs = 1
			}
			_, err := c.ctl.Follow(c.t.Context(), &proto.FollowRequest{Begin: &proto.FollowJob{File: "job.json", Text: c.small(2), Models: filepath.Join(c.scratch, "models")}})
			must(c.t, err)
			until(time.Minute, func() bool { return len(f.published()) == 1 })
			c.submit("experiment", func(s *job.Spec) {
				s.Data = job.Data{Root: folder, Format: "csv", Train: []string{"*.csv"}, Fields: s.Data.Fields}
				s.Train.Epochs = 4
			})
			c.reaches("experiment", proto.Phase_PHASE_TRAINING)
			if !interrupted {
				c.reaches("experiment", proto.Phase_PHASE_DONE)
			}
			must(c.t, os.Link(files[1], filepath.Join(folder, "1.csv")))
			f.mu.Lock()
			f.paused = false
			f.mu.Unlock()
			if interrupted {
				c.reaches("experiment", proto.Phase_PHASE_PENDING)
				c.restart(roleWorker)
				c.restart(roleCoordinator)
			}
			until(time.Minute, func() bool { return len(f.published()) == 2 })
			hashes = append(f.published(), c.reaches("experiment", proto.Phase_PHASE_DONE).GetModelHash())
		})
		return hashes
	}
	want := train(false)
	if got := train(true); len(got) != 3 || !slices.Equal(got, want) {
		t.Errorf("the hashes are %v, want %v", got, want)
	}
}

func TestKeptModelsHaveABound(t *testing.T) {
	kept := t.TempDir()
	withTeam(t, func(c *cluster) {
		c.configure = func(cfg *coordinator.Config) {
			cfg.CheckpointDir = kept
			cfg.KeepJobs = 1
		}
	}, func(c team) {
		train := func(name string) *proto.JobStatus {
			c.submit(name, func(s *job.Spec) {
				s.Checkpoint = job.Checkpoint{Keep: 3}
				s.Train.RestoreBest = true
			})
			return c.reaches(name, proto.Phase_PHASE_DONE)
		}
		left := func(want int) {
			t.Helper()
			time.Sleep(15 * time.Second)
			if all, err := filepath.Glob(kept + "/*/*/manifest.json"); len(all) != want {
				t.Errorf("the checkpoints are %v, want %d: %v", all, want, err)
			}
		}
		train("first")
		left(1)
		source := checkpointOf(c.reaches("first", proto.Phase_PHASE_DONE))
		c.submit("waiting", func(s *job.Spec) {
			s.From = &job.From{Model: source}
			s.Cluster.PS = 2 * c.size.servers
		})
		train("second")
		left(2)
		_, err := c.ctl.Cancel(c.t.Context(), "waiting")
		must(c.t, err)
		left(1)
		c.contains(c.reaches("first", proto.Phase_PHASE_DONE).GetCheckpointError(), "--keep-jobs")
	})
}
