package coordinator

import (
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
)

func TestAnOutageEndsAtItsDeadlineAndTheJobContinues(t *testing.T) {
	for _, restart := range []bool{false, true} {
		inBubble(t, func(t *testing.T, c *cluster) {
			cfg := Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, Submit: spec(t, "first", into(t.TempDir(), func(j *job.Job) {
				j.Spec.Checkpoint.EverySteps, j.Spec.Cluster.OutageMinutes = 7, 0.5
			}))}
			_, stop := c.coordinatorOf(cfg)
			c.servers("c0", "c1")
			w := c.worker("worker-0", simWorker{digest: "d", stopAt: 16, outage: "503"}, "c0")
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
