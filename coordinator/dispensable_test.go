package coordinator

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
)

func TestADiskIsDispensableWhileAMajorityServesElsewhere(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		s, _ := c.coordinator("c0")
		var failed atomic.Bool
		c.server("ps-0", nil, "c0")
		c.server("ps-1", nil, "c0")
		c.server("ps-2", func(g *proto.GroupReport) {
			if failed.Load() {
				g.Error = "input/output error"
			}
		}, "c0")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 5000}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "spared", nil))
		await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetStep() > 0 })
		if err := s.Dispensable("ps-1"); err != nil {
			t.Errorf("while all serve: %v", err)
		}
		failed.Store(true)
		// The finished model is on the servers, too.
		await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		if err := s.Dispensable("ps-1"); err == nil || !strings.Contains(err.Error(), "only 1 of its 3 replicas") {
			t.Errorf("one of the last two: %v", err)
		}
		if err := s.Dispensable("ps-2"); err != nil {
			t.Errorf("the one that has failed: %v", err)
		}
	})
}

func TestAFinishedModelGetsItsLostReplicasBack(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		_, stop := c.coordinator("c0")
		var wiped atomic.Bool
		c.server("ps-0", nil, "c0", "c1")
		c.server("ps-2", nil, "c0", "c1")
		c.server("ps-1", func(g *proto.GroupReport) {
			if wiped.Load() && g.GetReplica() == 0 {
				g.Configured, g.HasData, g.Lost, g.Error, g.Leader = false, false, true, "replica has no data", false
			}
		}, "c0", "c1")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 10}, "c0", "c1")
		ctl := c.control("c0", "c1")
		name := submit(t, ctl, spec(t, "kept", nil))
		await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
		// The node that is lost has the coordinator, too.
		stop()
		wiped.Store(true)
		next, _ := c.coordinator("c1")
		time.Sleep(time.Minute)
		if err := next.Dispensable("ps-0"); err != nil {
			t.Errorf("ps-1 has no replicas again: %v", err)
		}
	})
}
