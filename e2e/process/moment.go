//go:build linux

package process

import (
	"sync"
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

// Paced lets workers run for a moment again and again, and rest so many times as long after each,
// until they have done enough. Then they stand still until atFullSpeed is called.
//
// Deprecated: fast processors do many steps in a moment. Use Run.SlowBetween.
func Paced(t *testing.T, workers []Child, rest int, enough func() bool) (atFullSpeed func()) {
	t.Helper()
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		defer Signal(t, syscall.SIGCONT, workers...)
		for !enough() {
			began := time.Now()
			Work(t, workers)
			select {
			case <-stop:
				return
			case <-time.After(min(time.Duration(rest)*time.Since(began), 2*time.Second)):
			}
		}
		<-stop
	}()
	atFullSpeed = sync.OnceFunc(func() { close(stop); <-stopped })
	t.Cleanup(atFullSpeed)
	return atFullSpeed
}
