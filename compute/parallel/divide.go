package parallel

import "sync"

// partElements is the least work that pays for waking a goroutine.
const partElements = 1 << 15

// Parts returns among how many goroutines to divide a pass over the given number of elements.
func Parts(elements int) int { return PartsOf(1, elements) }

// PartsOf is Parts for a pass that works for several occupants of the thread budget, and so gets all their shares.
func PartsOf(occupants, elements int) int {
	return max(1, min(AllThreads(), occupants*Threads(), elements/partElements))
}

// Divide cuts [0, n) into up to the given number of equal parts, calls f for them side by side, and waits.
// f gets its work as an argument, because a closure would be allocated.
func Divide[T any](parts, n int, work T, f func(work T, lo, hi int)) {
	parts = min(parts, n)
	if parts <= 1 {
		f(work, 0, n)
		return
	}
	var all sync.WaitGroup
	for part := range parts {
		own := work
		lo, hi := part*n/parts, (part+1)*n/parts
		all.Go(func() { f(own, lo, hi) })
	}
	all.Wait()
}
