package sim

import (
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
)

// A leader falls silent for good, and no connection to it breaks. Training goes on soon, and the status names the server.
func TestNobodyWaitsForASilentLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v := &verdict{}
		c := newCluster(v, rand.New(&lockedSource{src: rand.NewPCG(1, 1)}), t.TempDir(), slog.New(slog.DiscardHandler), newTruth(), schedule{}, func(*cluster) {})
		defer c.stop()
		c.change = func(j *job.Job) { j.Spec.Train.Epochs = 1000 }
		ctl, err := c.control()
		must(t, err)
		defer ctl.Close()
		name, err := ctl.Submit(t.Context(), c.small(1))
		must(t, err)
		before := c.await(ctl, name, time.Minute, func(s *proto.JobStatus) bool { return s.GetStep() > 2 }).GetStep()
		groups, err := ctl.Groups(t.Context(), name)
		must(t, err)
		leader := groups.GetShards()[0].GetLeader()
		heal := c.cutOff([]string{leader}, c.names(""), true)
		defer heal()

		// The steps that were under way, or not reported yet, do not count.
		goesOn := func(s *proto.JobStatus) bool { return s.GetStep() > before+30 }
		if s := c.await(ctl, name, 10*time.Second, goesOn); !goesOn(s) {
			t.Errorf("after 10 s, the job has got from step %d to %d", before, s.GetStep())
		}
		named := func(s *proto.JobStatus) bool {
			return strings.Contains(s.GetDetail(), leader+" is gone, so 1 of 1 shards")
		}
		if s := c.await(ctl, name, 5*time.Second, named); !named(s) {
			t.Errorf("the status says %q", s.GetDetail())
		}
		for _, found := range v.all() {
			t.Error(found)
		}
	})
}
