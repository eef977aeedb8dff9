package parallel

import (
	"runtime"
	"sync/atomic"
)

// budget is the process's thread budget, and occupants counts the goroutines that share it.
var budget, occupants atomic.Int32

// SetThreads sets the thread budget: how many threads the networks of this process may use together. The default is 1, which
// suits a server that scores each request on one thread.
func SetThreads(n int) { budget.Store(int32(max(1, n))) }

// AllThreads returns the whole thread budget.
func AllThreads() int { return max(1, int(budget.Load())) }

// Threads returns the caller's share of the thread budget: the budget divided among the callers of Occupy, rounded up.
func Threads() int {
	callers := max(1, occupants.Load())
	return max(1, int((budget.Load()+callers-1)/callers))
}

// Occupy counts the caller as one of the goroutines that share the thread budget, until it calls done.
func Occupy() (done func()) {
	occupants.Add(1)
	return func() { occupants.Add(-1) }
}

// Cores returns how many cores the process may use, up to limit. It sizes work outside the thread budget, such as parsing files.
func Cores(limit int) int { return min(runtime.GOMAXPROCS(0), limit) }
