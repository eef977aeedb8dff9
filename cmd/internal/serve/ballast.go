package serve

import "sync"

// ballast is heap that is never written, so it takes no physical memory. The tables live outside the heap, so without it the
// garbage collector would run hundreds of times a second. All servers of a process share it, as they share the collector.
var ballast struct {
	sync.Mutex
	bytes []byte
}

// keepBallast makes the ballast at least so large.
func keepBallast(size int) {
	ballast.Lock()
	defer ballast.Unlock()
	if len(ballast.bytes) < size {
		ballast.bytes = make([]byte, size)
	}
}
