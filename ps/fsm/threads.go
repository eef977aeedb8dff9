package fsm

import (
	"runtime"

	"github.com/fathom-train/fathom/compute/parallel"
)

// threadFloats is the least work that pays for another thread.
const threadFloats = 1 << 14

// rowUpdateCost is the work of updating a number in a row, in times that of reading it.
const rowUpdateCost = 2

// threadsFor returns how many threads should share n tables with so many numbers in all.
func threadsFor(n, floats int) int {
	return max(1, parallel.Cores(min(n, floats/threadFloats)))
}

// threadsWithin returns how many threads should share so many numbers of one table. Half of the processors are left to
// the other tables and shards, and to a local worker.
func threadsWithin(floats int) int {
	if floats < 2*threadFloats { // GOMAXPROCS takes a lock
		return 1
	}
	return max(1, min(runtime.GOMAXPROCS(0)/2, floats/threadFloats))
}
