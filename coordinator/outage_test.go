package coordinator

import (
	"cmp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

func TestAnOutageEndsAtItsDeadlineAndTheJobContinues(t *testing.T) {
	for _, restart := range []bool{false, true} {
		inBubble(t, func(t *testing.T, c *cluster) {
			cfg := Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Submit: spec(t, "first", into(t.TempDir(), func(j *job.Job) {
				j.Spec.Checkpoint.EverySteps, j.Spec.Cluster.OutageMinutes = 7, 0.5
			}))}
			_, stop := c.coordinatorOf(cfg)
			c.servers("c0", "c1")
			w := c.worker("worker-0", simWorker{digest: "d", stepMs: 500, stopAt: 16, outage: "503"}, "c0")
			ctl := c.control("c0")
			awaitInitial(t, ctl, func(s *proto.JobStatus) bool {
				return s.GetOutage() == "worker-0: 503" && strings.HasPrefix(s.GetDetail(), "has waited 10s of at most 30s")
			})
			checkError(t, awaitInitial(t, ctl, inPhase(proto.Phase_PHASE_FAILED)), false, "outage_minutes", "503")
			eventually(t, "the worker is told to try again", func() bool {
				o, _ := w.current()
				return o.GetWorker().GetEnded().GetRetryable()
			})
			w.stop()
			if restart {
				stop()
				cfg.Node, cfg.Store, ctl = "c1", c.memory.Open(), c.control("c1")
				c.coordinatorOf(cfg)
			} else {
				submit(t, ctl, cfg.Submit)
			}
			c.worker("worker-1", simWorker{digest: "d"}, cfg.Node)
			if s := awaitInitial(t, ctl, inPhase(proto.Phase_PHASE_DONE)); !strings.HasSuffix(s.GetRestoredFrom(), "14") {
				t.Errorf("restart %t: continued from %q, want step 14", restart, s.GetRestoredFrom())
			}
		})
	}
}

func TestAnOutageCountsWhileTheJobStandsStill(t *testing.T) {
	var o outage
	for _, c := range []struct {
		minute, want time.Duration
		why          string
		step         uint64
	}{
		{0, 0, "503", 1}, {1, 1, "503", 1},
		{2, 0, "", 1}, {3, 3, "503", 1}, // the next attempt has failed, too
		{4, 0, "503", 2},  // other workers have the data
		{20, 0, "503", 2}, // another outage
	} {
		if got := o.note(c.why, headway{step: c.step}, time.Unix(0, 0).Add(c.minute*time.Minute)); got != c.want*time.Minute {
			t.Errorf("minute %d: waited %s", c.minute, got)
		}
	}
}

func TestAJobWaitsForTheCheckpointOfItsBestModel(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinator("c0")
		var first string
		var back atomic.Bool
		c.server("ps-0", func(g *proto.GroupReport) {
			if first = cmp.Or(first, g.GetJob()); g.GetJob() != first && !back.Load() {
				g.Error, g.Unusable, g.Outage = "no such file", true, true
			}
		}, "c0")
		c.server("ps-1", nil, "c0")
		c.server("ps-2", nil, "c0")
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		ctl := c.control("c0")
		name := submit(t, ctl, spec(t, "best", into(t.TempDir(), func(j *job.Job) { j.Spec.Train.RestoreBest = true })))
		await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetOutage() == "ps-0: no such file" })
		back.Store(true)
		await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
	})
}
