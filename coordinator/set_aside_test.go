package coordinator

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// rewrite changes a stored record as another version of the program would have it, while
// no coordinator leads.
func (c *cluster) rewrite(t *testing.T, key string, change func([]byte) []byte) {
	t.Helper()
	m := c.memory.Open()
	l, err := m.Campaign(t.Context(), "fathom/leader", store.Candidate{Node: "other"})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Resign(t.Context())
	var before []byte
	if e, err := m.Get(t.Context(), key); err == nil {
		before = e.Value
	}
	after := change(before)
	if bytes.Equal(before, after) {
		t.Fatalf("%s is not changed: %s", key, before)
	}
	if err := l.Write(t.Context(), store.Put(key, after)); err != nil {
		t.Fatal(err)
	}
}

// keeps reports whether a node is ordered to keep data of jobs that are not named.
func (n *simNode) keeps() bool {
	o, _ := n.current()
	return o.GetKeep()
}

// A job that a leader cannot load is set aside with its data and named, the others go on,
// and a leader that can load it takes it up again.
// Fault E05: a new leader cannot load a job.
func TestJobThatCannotBeLoadedIsSetAside(t *testing.T) {
	const key = "fathom/jobs/0000000000000001/"
	swap := func(old, new string) func([]byte) []byte {
		return func(b []byte) []byte { return bytes.Replace(b, []byte(old), []byte(new), 1) }
	}
	for name, foreign := range map[string]struct {
		key      string
		do, undo func([]byte) []byte
		reason   string
	}{
		"a model this version does not know": {key: "spec", do: swap(`"name":"lr"`, `"name":"newer"`), undo: swap(`"name":"newer"`, `"name":"lr"`), reason: "newer"},
		"a phase this version does not know": {key: "plan", do: swap("PHASE_TRAINING", "PHASE_NEWER"), undo: swap("PHASE_NEWER", "PHASE_TRAINING"), reason: "unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, c *cluster) {
				_, stop := c.coordinator("c0")
				servers := c.servers("c0", "c1", "c2")
				c.worker("worker-0", simWorker{digest: "d", stepMs: 500}, "c0", "c1", "c2")
				ctl := c.control("c0", "c1", "c2")
				aside := submit(t, ctl, spec(t, "foreign", nil))
				await(t, ctl, aside, func(s *proto.JobStatus) bool { return s.GetStep() > 3 })
				next := submit(t, ctl, spec(t, "next", nil))
				stop()
				c.rewrite(t, key+foreign.key, foreign.do)

				_, stop = c.coordinator("c1")
				s := await(t, ctl, aside, func(s *proto.JobStatus) bool { return strings.Contains(s.GetDetail(), "is set aside") })
				if !strings.Contains(s.GetDetail(), foreign.reason) || s.GetJob() != aside {
					t.Errorf("status %v", s)
				}
				await(t, ctl, next, func(s *proto.JobStatus) bool { return s.GetStep() > 3 })
				if !servers[0].keeps() {
					t.Error("the servers may delete the data of the job that is set aside")
				}
				if _, err := ctl.Submit(t.Context(), spec(t, "foreign", nil)); err == nil {
					t.Error("its name was given to another job")
				}
				stop()
				c.rewrite(t, key+foreign.key, foreign.undo)

				// Both are under way now: one after the other goes on where it was.
				c.coordinator("c2")
				for _, name := range []string{aside, next} {
					if s := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE)); len(s.GetScores()) != 3 || s.GetStep() != 20 {
						t.Errorf("%s ended with %v", name, s)
					}
				}
				await(t, ctl, next, func(*proto.JobStatus) bool { return !servers[0].keeps() })
			})
		})
	}
}

func TestJobThatIsSetAsideCanBeCancelled(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		_, stop := c.coordinator("c0")
		ctl := c.control("c0", "c1")
		name := submit(t, ctl, spec(t, "foreign", nil))
		stop()
		c.rewrite(t, "fathom/jobs/0000000000000001/plan", func([]byte) []byte { return []byte("{") })
		c.coordinator("c1")
		if s, err := ctl.Cancel(t.Context(), name); err != nil || s.GetPhase() != proto.Phase_PHASE_CANCELLED {
			t.Fatalf("cancel: %v, %v", s, err)
		}
		submit(t, ctl, spec(t, "foreign", nil))
	})
}

// A job whose state the store refuses for its size ends, and the leadership stays.
// Fault E03: a job's state is too large for the store.
func TestJobThatIsTooLargeForTheStoreEndsAlone(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		s, _ := c.coordinatorOn("c0", limitedStore{c.memory.Open(), 30 << 10})
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		ctl := c.control("c0")
		large := submit(t, ctl, spec(t, "large", func(j *job.Job) { j.Spec.Cluster.Shards = 300 })) // its place is too large
		term := s.led.Load().rights.Term()
		checkError(t, await(t, ctl, large, inPhase(proto.Phase_PHASE_FAILED)), true, "the job's state is too large for the store")
		await(t, ctl, submit(t, ctl, spec(t, "small", nil)), inPhase(proto.Phase_PHASE_DONE))
		if now := s.led.Load().rights.Term(); now != term {
			t.Errorf("term %d, then %d: the leader was deposed", term, now)
		}
	})
}

// Scores do not make the position grow, and are there under every later leader.
// Fault E04: thousands of validations.
func TestScoresAreStoredApart(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		_, stop := c.coordinator("c0")
		c.servers("c0", "c1")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 1}, "c0", "c1")
		ctl := c.control("c0", "c1")
		name := submit(t, ctl, spec(t, "many", func(j *job.Job) { j.Spec.Train.Epochs, j.Spec.Train.Monitor.PerEpoch = 20, 10 }))
		await(t, ctl, name, func(s *proto.JobStatus) bool { return len(s.GetScores()) > scoresPerRecord+9 })
		stop()
		stored, err := c.memory.Open().Range(t.Context(), "fathom/jobs/0000000000000001/")
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range stored {
			if len(e.Value) > 20<<10 {
				t.Errorf("%s has %d bytes", e.Key, len(e.Value))
			}
		}
		c.coordinator("c1")
		s := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		for i, score := range s.GetScores()[:200] {
			if want := uint64(i + 1); score.GetVersion() != want {
				t.Fatalf("score %d is of step %d, want %d", i, score.GetVersion(), want)
			}
		}
		if len(s.GetScores()) != 201 {
			t.Errorf("%d scores, want 200 validations and a test", len(s.GetScores()))
		}
	})
}

// Earlier versions kept the scores in the position.
func TestScoresOfAnEarlierVersionAreTakenOver(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		_, stop := c.coordinator("c0")
		c.servers("c0", "c1")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 100}, "c0", "c1")
		ctl := c.control("c0", "c1")
		name := submit(t, ctl, spec(t, "early", nil))
		await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetStep() > 3 })
		stop()
		c.rewrite(t, "fathom/jobs/0000000000000001/plan", func(b []byte) []byte {
			var scores []string
			for i := range 2 * scoresPerRecord {
				scores = append(scores, fmt.Sprintf(`{"epoch":"1","split":"valid","version":"%d","auc":0.25}`, i))
			}
			return bytes.Replace(b, []byte(`"status":{`), []byte(`"status":{"scores":[`+strings.Join(scores, ",")+`],`), 1)
		})
		c.coordinator("c1")
		s := await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		if n := len(s.GetScores()); n != 2*scoresPerRecord+3 || s.GetScores()[7].GetVersion() != 7 || s.GetScores()[n-1].GetSplit() != "test" {
			t.Errorf("%d scores, the last ones %v", n, s.GetScores()[n-4:])
		}
	})
}
