package chaos

import (
	"context"
	"sync"
	"syscall"
	"time"

	"github.com/fathom-train/fathom/proto/ctxtime"
)

// throttlePeriod is short against the timeouts of a cluster, so a slowed process never counts as dead.
const throttlePeriod = 20 * time.Millisecond

// Slowed is a process that has run only for a share of the time.
type Slowed struct {
	Process string  `json:"process"`
	Speed   float64 `json:"speed"`
	// Status is the last one of the job that has named it.
	Status string `json:"status,omitempty"`

	// stopped is held by whoever has stopped the process, so that nobody else continues it.
	stopped sync.Mutex
}

// throttle stops and continues the process until ctx ends, as a container's CPU limit does.
func (s *Slowed) throttle(ctx context.Context, c Cluster) {
	runs := time.Duration(s.Speed * float64(throttlePeriod))
	for ctxtime.Sleep(ctx, runs) {
		s.stopped.Lock()
		// A signal fails only while the process is being started again.
		_ = c.Signal(s.Process, syscall.SIGSTOP)
		ctxtime.Sleep(ctx, throttlePeriod-runs)
		_ = c.Signal(s.Process, syscall.SIGCONT)
		s.stopped.Unlock()
	}
}
