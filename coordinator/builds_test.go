package coordinator

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// Whoever upgrades servers under a job is told why it does not go on.
func TestDifferentBuildsAreTold(t *testing.T) {
	now := time.Now()
	l := &leader{nodes: map[string]*node{}}
	join := func(name, build string) {
		l.nodes[name] = &node{name: name, heard: now, stream: &joinStream{}, report: &proto.NodeReport{Build: build}}
	}
	join("ps-0", "v1.1.0")
	join("worker-0", "v1.1.0")
	if got := l.mixed(now); got != "" {
		t.Errorf("of one build: %q", got)
	}
	join("ps-1", "")
	const want = "servers and workers are of different versions of fathom, under which a job may stop or wait: " +
		"an earlier version (ps-1), v1.1.0 (ps-0, worker-0). Upgrade between jobs"
	if got := l.mixed(now); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	l.nodes["ps-1"].heard = now.Add(-time.Hour)
	if got := l.mixed(now); got != "" {
		t.Errorf("the other one is gone: %q", got)
	}
}

func TestOneVersionPausesJobsDuringAnUpgrade(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		c.coordinatorOf(Config{Node: "c0", Store: c.memory.Open(), Logger: c.log, OneVersion: true})
		ctl := c.control("c0")
		c.servers("c0")
		c.worker("worker-0", simWorker{digest: "d"}, "c0")
		other := func() *simNode {
			n := c.node(roleWorker, "worker-1", []string{"c0"}, func(r *proto.NodeReport) { r.Build = "another" }, func(ctx context.Context, _ *simNode) { <-ctx.Done() })
			awaitOrder(t, n, func(o *proto.NodeOrder) bool { return o != nil })
			return n
		}
		wantPaused := func(phase proto.Phase) {
			t.Helper()
			time.Sleep(5 * time.Minute) // virtual
			if s, err := ctl.Status(t.Context(), ""); err != nil || s.GetPhase() != phase || !strings.Contains(s.GetDetail(), "the same version") {
				t.Fatalf("%v, %q, %v", s.GetPhase(), s.GetDetail(), err)
			}
		}
		n := other()
		name := submit(t, ctl, spec(t, "upgraded", func(j *job.Job) { j.Spec.Train.Epochs, j.Spec.Train.BatchSize = 1, 4 }))
		wantPaused(proto.Phase_PHASE_STARTING)
		n.stop()
		await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetStep() > 0 })
		n = other()
		wantPaused(proto.Phase_PHASE_TRAINING)
		n.stop()
		await(t, ctl, name, inPhase(proto.Phase_PHASE_DONE))
	})
}
