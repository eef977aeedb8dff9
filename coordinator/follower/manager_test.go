package follower

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/coordinator/store/storetest"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// world is a cluster whose jobs end at once, with its files and its model store. Tests step the manager themselves.
type world struct {
	Jobs // the methods that these tests do not reach
	t    *testing.T
	*Manager
	store  store.Store
	rights store.Leadership
	dir    string
	files  []chain.File
	jobs   []*Job
	specs  []*job.Job
	// failure is the input error that jobs end with. forgotten says that the servers have lost the last model.
	failure   string
	forgotten bool
	// unread is what reading a published model fails with.
	unread error
}

func (w *world) must(err error) {
	if w.t.Helper(); err != nil {
		w.t.Fatal(err)
	}
}

func inWorld(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, store: storetest.NewMemory().Open(), dir: t.TempDir()}
		defer w.store.Close()
		var err error
		w.rights, err = w.store.Campaign(t.Context(), "c/leader", store.Candidate{Node: "c"})
		w.must(err)
		w.must(w.restart())
		w.arrive("1.csv")
		test(t, w)
	})
}

func (w *world) file(sets ...string) *proto.FollowJob {
	return &proto.FollowJob{File: "/job.yaml", Models: w.dir, Keep: 2, Sets: append(sets, "spec.checkpoint.dir="+w.dir+"/checkpoints"),
		Text: []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: m},
spec: {defaults: none, data: {root: /data, format: csv, train: ["*.csv"], fields: [{name: a}]}, model: {name: lr}}}`)}
}

func (w *world) restart(sets ...string) (err error) {
	w.Manager, err = Load(w.t.Context(), Config{Cluster: w, Storage: worldStorage{world: w}, Log: slog.New(slog.DiscardHandler), Prefix: "c", AwaitsFile: true}, w.store)
	w.must(err)
	_, err = w.ApplyFile(w.t.Context(), w.store, w.file(sets...))
	return err
}

func (w *world) pass(d time.Duration) *proto.Follower {
	for range 5 {
		time.Sleep(d / 5) // virtual
		w.must(w.tendFollower(w.t.Context(), w.follower))
	}
	return w.follower.tell()
}

func (w *world) arrive(name string) *proto.Follower {
	w.files = append(w.files, chain.File{Name: name, Size: 1, Whole: true})
	return w.pass(5 * time.Second)
}

// worldStorage has the files of a world, and a model store that keeps nothing.
type worldStorage struct {
	plainStorage
	world *world
}

func (s worldStorage) Arrivals(context.Context, job.Data) ([]chain.File, error) {
	return slices.Clone(s.world.files), nil
}
func (worldStorage) TakeNumber(_ context.Context, _ string, least uint64) (uint64, error) {
	return least, nil
}

func (worldStorage) Last(context.Context, string) (uint64, error)                  { return 0, nil }
func (worldStorage) Publish(context.Context, string, string, string, []byte) error { return nil }
func (worldStorage) Remove(context.Context, string, string) error                  { return nil }

func (w *world) Numbered(n uint64) *Job                    { return w.jobs[n-1] }
func (w *world) Status(n uint64) (*proto.JobStatus, error) { return w.jobs[n-1].JobStatus, nil }
func (w *world) Named(string) *Job                         { return nil } // so no model gets a report
func (w *world) Forget(map[string]bool) *Write             { return nil }
func (w *world) Needs(string) bool                         { return false }
func (w *world) ChainedTo() string                         { return "" }

func (w *world) ReadModel(context.Context, string) (*checkpoint.Source, error) {
	return &checkpoint.Source{}, w.unread
}

func (w *world) Commit(ctx context.Context, decide func(Jobs) (*Write, error)) error {
	write, err := decide(w)
	if write != nil && err == nil {
		w.must(w.rights.Write(ctx, write.Ops...))
		write.Apply()
	}
	return err
}

func (w *world) Admit(ctx context.Context, j *job.Job, _ []byte) (*Admission, error) {
	e := &Job{Number: uint64(len(w.jobs) + 1), Runs: func() []string { return nil },
		JobStatus: &proto.JobStatus{Job: j.Metadata.Name, Phase: proto.Phase_PHASE_FAILED, Error: w.failure, ErrorIsInput: true}}
	if file, _, content := strings.Cut(w.failure, ":7:"); content {
		e.ErrorCause, e.ErrorFile = job.CauseContent, file
	}
	run := func() {
		w.jobs, w.specs, w.forgotten = append(w.jobs, e), append(w.specs, j), false
		if w.failure == "" {
			e.Phase, e.ModelHash, e.Checkpoint = proto.Phase_PHASE_DONE, "ab", w.write(e.Job, "0a")
		}
	}
	return &Admission{From: &checkpoint.Source{}, Submit: func(bool, bool) (uint64, *Write, error) { return e.Number, &Write{Apply: run}, nil }}, nil
}

func (w *world) Checkpoint(_ context.Context, n uint64, _ string) (string, error) {
	if w.forgotten || int(n) != len(w.jobs) {
		return "", ErrNotHeld
	}
	return w.write(w.jobs[n-1].Job, "0a"), nil
}

// write makes a checkpoint with one file.
func (w *world) write(name, run string) string {
	m := &checkpoint.Manifest{Job: name, Run: "00000000000000" + run, Step: 1, Files: []checkpoint.File{{Name: "shard", Hi: 1<<64 - 1, Bytes: 4, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("rows")))}}}
	w.must(checkpoint.With(w.t.Context(), w.dir+"/checkpoints", func(b checkpoint.Bucket) error { return checkpoint.Commit(w.t.Context(), b, m) }))
	location := w.dir + "/checkpoints/" + m.Name()
	w.must(os.WriteFile(location+"/shard", []byte("rows"), 0o600))
	return location
}

func TestAnIdleFollowerRewritesADamagedCheckpoint(t *testing.T) {
	for name, spoil := range map[string]func(string) error{
		"a changed file":   func(dir string) error { return os.WriteFile(dir+"/shard", []byte("rots"), 0o600) },
		"a missing file":   func(dir string) error { return os.Remove(dir + "/shard") },
		"a missing folder": os.RemoveAll,
	} {
		inWorld(t, func(t *testing.T, w *world) {
			w.must(spoil(w.jobs[0].Checkpoint))
			told := w.pass(time.Minute)
			if text, _ := os.ReadFile(w.jobs[0].Checkpoint + "/shard"); string(text) != "rows" || !strings.Contains(told.GetLinks()[0].GetWhy(), "written again") {
				t.Errorf("%s: it has %q, and the follower says %v", name, text, told)
			}
		})
	}
}

func TestThePublishedModelReplacesALostCheckpoint(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.forgotten = true
		w.must(os.Remove(w.jobs[0].Checkpoint + "/shard"))
		told := w.arrive("2.csv")
		if from := w.specs[1].Spec.From.Model; from != w.dir+"/000001" || told.GetFiles() != 2 || !strings.Contains(told.GetLinks()[0].GetWhy(), "optimizer state") {
			t.Errorf("continued from %s: %v", from, told)
		}
	})
}

func TestAModelOfWhichNothingIsLeftIsTrainedAgain(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.arrive("2.csv")
		w.forgotten, w.unread = true, checkpoint.ErrNone
		w.must(os.RemoveAll(w.jobs[1].Checkpoint))
		if told := w.pass(time.Minute); told.GetNewest() != "000003" || told.GetFiles() != 2 || w.specs[2].Spec.From.Model != w.jobs[0].Checkpoint {
			t.Errorf("told: %v", told)
		}
	})
}

func TestAMissingVolumeIsNotWrittenTo(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.must(os.RemoveAll(w.dir))
		time.Sleep(time.Minute) // virtual
		err := w.tendFollower(t.Context(), w.follower)
		if _, gone := os.Stat(w.dir); err == nil || gone == nil {
			t.Errorf("the follower says %v, and its store %v", err, gone)
		}
	})
}

func TestOnlyItsContentKeepsAFileAside(t *testing.T) {
	for failure, aside := range map[string]uint64{"2.csv:7: not found": 1, "2.csv: no such file": 0, "valid.csv:7: bad label": 0} {
		for _, then := range []func(*world) *proto.Follower{
			func(w *world) *proto.Follower { return w.arrive("3.csv") },
			func(w *world) *proto.Follower { return w.pass(time.Hour) },
		} {
			inWorld(t, func(t *testing.T, w *world) {
				w.failure = failure
				if told := w.arrive("2.csv"); told.GetAside() != 1 {
					t.Fatalf("%s: %v", failure, told)
				}
				w.failure = ""
				w.must(w.restart())
				if told := then(w); told.GetAside() != aside || told.GetFiles()+aside != uint64(len(w.files)) {
					t.Errorf("%s: %v", failure, told)
				}
			})
		}
	}
}

func TestRetriesBecomeRare(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.failure = "bad setting"
		w.arrive("2.csv")
		for range 12 {
			w.pass(10 * time.Minute)
		}
		if retries := len(w.jobs) - 2; retries != 6 {
			t.Errorf("%d retries in two hours", retries)
		}
	})
}

func TestAJobFileIsAppliedWhenItChanges(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		next := func(file string, want int) {
			t.Helper()
			w.arrive(file)
			if got := w.specs[len(w.specs)-1].Spec.Train.BatchSize; int(got) != want {
				t.Errorf("%s has the batch size %d, want %d", file, got, want)
			}
		}
		w.must(w.restart("spec.train.batch_size=64"))
		next("2.csv", 64)
		w.must(w.beginFollowing(t.Context(), w.file("spec.train.batch_size=32")))
		w.must(w.restart("spec.train.batch_size=64"))
		next("3.csv", 32)
		if w.restart("metadata.name=other") == nil {
			t.Error("another job's file is not refused")
		}
		next("4.csv", 32)
	})
}

func TestAllRunsOfAJobGoWithItsModel(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.write("m-000001", "0b")
		w.arrive("2.csv")
		w.arrive("3.csv")
		if left, _ := filepath.Glob(w.dir + "/checkpoints/*/*/shard"); len(left) != 2 {
			t.Errorf("left: %v", left)
		}
	})
}
