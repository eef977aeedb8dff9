//go:build linux

package process

import (
	"syscall"
	"testing"
	"time"
)

// Work lets stopped processes go on for a moment: until they have had the processors for 20 ms, however long a busy
// machine takes to give them, or have waited for others. It is for faults within one piece of work, where no gate is.
func Work(t *testing.T, workers []Child) {
	used := func() (sum time.Duration) {
		for _, w := range workers {
			sum += w.used()
		}
		return sum
	}
	began, before := time.Now(), used()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	Signal(t, syscall.SIGCONT, workers...)
	for len(workers) > 0 && used()-before < 20*time.Millisecond && time.Since(began) < 500*time.Millisecond {
		<-tick.C
	}
	Signal(t, syscall.SIGSTOP, workers...)
}
