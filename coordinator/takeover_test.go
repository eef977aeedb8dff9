package coordinator

import (
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// cpu is the processor time of a status by role.
func cpu(s *proto.JobStatus, role string) float64 {
	for _, u := range s.GetUsage() {
		if u.GetRole() == role {
			return u.GetCpuSeconds()
		}
	}
	return 0
}

// A new leader tells nothing of a job before it knows how far it is: steps, speed and
// processor times go on where they were.
// Fault E09: a new leader has heard of no shard yet.
func TestStatusGoesOnUnderANewLeader(t *testing.T) {
	inBubble(t, func(t *testing.T, c *cluster) {
		_, stop := c.coordinator("c0")
		c.servers("c0", "c1")
		c.worker("worker-0", simWorker{digest: "d", stepMs: 100}, "c0", "c1") // 1000 samples/s
		ctl := c.control("c0", "c1")
		name := submit(t, ctl, spec(t, "long", func(j *job.Job) { j.Spec.Train.Epochs, j.Spec.Train.Monitor.PerEpoch = 100, 1 }))
		// In the middle of the 21st epoch.
		before := await(t, ctl, name, func(s *proto.JobStatus) bool { return s.GetStep() >= 205 })
		stop()
		c.coordinator("c1")
		last := before
		await(t, ctl, name, func(s *proto.JobStatus) bool {
			if s.GetStep() < last.GetStep() {
				t.Errorf("step %d after %d", s.GetStep(), last.GetStep())
			}
			if rate := s.GetSamplesPerSecond(); rate <= 0 || rate > 2000 {
				t.Errorf("%v samples/s at step %d", rate, s.GetStep())
			}
			for _, role := range []string{rolePS, roleWorker} {
				if cpu(s, role) < cpu(last, role)-0.01 {
					t.Errorf("%s: %v CPU seconds after %v", role, cpu(s, role), cpu(last, role))
				}
			}
			last = s
			return s.GetStep() > 260
		})
	})
}
