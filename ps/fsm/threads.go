package fsm

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// threadFloats is the least work that pays for another thread.
const threadFloats = 1 << 14

// rowUpdateCost is the work of updating a number in a row, in times that of reading it.
const rowUpdateCost = 2

// threadsFor returns how many threads should share n tables with so many numbers in all.
func threadsFor(n, floats int) int {
	return max(1, min(runtime.GOMAXPROCS(0), n, floats/threadFloats))
}

// threadsWithin returns how many threads should share so many numbers of one table. Half of the processors are left to
// the other tables and shards, and to a local worker.
func threadsWithin(floats int) int {
	if floats < 2*threadFloats { // GOMAXPROCS takes a lock
		return 1
	}
	return max(1, min(runtime.GOMAXPROCS(0)/2, floats/threadFloats))
}

// sideBySide calls f for 0 to n-1 on so many threads. Tables share no state, so their order does not matter.
func sideBySide(threads, n int, f func(thread, i int)) {
	var next atomic.Int64
	var all sync.WaitGroup
	for thread := range threads {
		all.Go(func() {
			for i := int(next.Add(1) - 1); i < n; i = int(next.Add(1) - 1) {
				f(thread, i)
			}
		})
	}
	all.Wait()
}
