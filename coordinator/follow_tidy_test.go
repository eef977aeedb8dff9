package coordinator

import (
	"slices"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// TestCheckpointsOfAJobWithoutAModelGo, and the last one of a model stays.
func TestCheckpointsOfAJobWithoutAModelGo(t *testing.T) {
	t.Run("in the job's folder", func(t *testing.T) { checkpointsWithoutAModelGo(t, true) })
	t.Run("in the coordinator's folder", func(t *testing.T) { checkpointsWithoutAModelGo(t, false) })
}

func checkpointsWithoutAModelGo(t *testing.T, jobNamesFolder bool) {
	inBubble(t, func(t *testing.T, c *cluster) {
		dir, f := t.TempDir(), &folder{models: map[string]string{}}
		c.coordinatorOf(Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Storage: f, CheckpointDir: dir})
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 2000}, "c0")
		ctl := c.control("c0")
		begin := follow(dir)
		if !jobNamesFolder {
			begin.Begin.Sets = nil
		}
		begin.Begin.Sets = append(begin.Begin.Sets, "spec.checkpoint.every_steps=1")
		if _, err := ctl.Follow(t.Context(), begin); err != nil {
			t.Fatal(err)
		}
		f.arrive("01.csv")
		awaitFollower(t, ctl, trainedOn(1))
		f.arrive("02.csv")
		const bad = "clicks-000002"
		for made := false; !made; time.Sleep(tick) { // virtual
			s, err := ctl.Status(t.Context(), bad)
			made = err == nil && len(s.GetCheckpoints()) > 0
		}
		if _, err := ctl.Cancel(t.Context(), bad); err != nil {
			t.Fatal(err)
		}
		awaitFollower(t, ctl, func(f *proto.Follower) bool { return f.GetAside() == 1 })
		time.Sleep(time.Minute) // virtual
		left := manifests(t, dir)
		if len(left) == 0 || slices.ContainsFunc(left, func(m *checkpoint.Manifest) bool { return m.Job != "clicks-000001" }) {
			t.Errorf("there are %d checkpoints, want only those of the first job", len(left))
		}
	})
}

// TestFewerModelsAreKeptAtOnce when the follower is told so, before another file arrives, and always the one
// that the pointer names.
func TestFewerModelsAreKeptAtOnce(t *testing.T) {
	for newest, correct := range map[string][]*proto.FollowRequest{"000003": nil, "000001": {{BackTo: 1}, {LeaveOut: []string{"01.csv"}}}} {
		inBubble(t, func(t *testing.T, c *cluster) {
			dir, f := t.TempDir(), &folder{models: map[string]string{}}
			c.coordinatorOf(Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Storage: f})
			c.servers("c0")
			c.worker("worker-0", simWorker{digest: "d"}, "c0")
			ctl := c.control("c0")
			ask := func(r *proto.FollowRequest) {
				if _, err := ctl.Follow(t.Context(), r); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute) // virtual
			}
			r := follow(dir)
			ask(r)
			for i, name := range []string{"01.csv", "02.csv", "03.csv"} {
				f.arrive(name)
				awaitFollower(t, ctl, trainedOn(uint64(i+1)))
			}
			for _, r := range correct {
				ask(r)
			}
			r.Begin.Keep = 1
			ask(r)
			f.mu.Lock()
			defer f.mu.Unlock()
			if f.newest != newest || f.models[newest] == "" || correct == nil && len(f.models) > 1 {
				t.Errorf("the newest is %s of %v", f.newest, f.models)
			}
		})
	}
}
