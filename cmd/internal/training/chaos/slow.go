package chaos

import (
	"context"
	"syscall"
	"time"
)

// throttlePeriod is short against the timeouts of a cluster, so a slowed process never counts as dead.
const throttlePeriod = 20 * time.Millisecond

// Slowed is a process that has run only for a share of the time.
type Slowed struct {
	Process string  `json:"process"`
	Speed   float64 `json:"speed"`
	// Status is the last one of the job that has named it.
	Status string `json:"status,omitempty"`
}

// throttle stops and continues the process until ctx ends, as a container's CPU limit does.
func (s *Slowed) throttle(ctx context.Context, c Cluster) {
	runs := time.Duration(s.Speed * float64(throttlePeriod))
	for waitFor(ctx, runs) {
		// A signal fails only while the process is being started again.
		_ = c.Signal(s.Process, syscall.SIGSTOP)
		waitFor(ctx, throttlePeriod-runs)
		_ = c.Signal(s.Process, syscall.SIGCONT)
	}
}
