// Package parallel runs numbered pieces of work side by side, with an outcome that does not depend on their timing. It also has
// the process's thread budget, which the matrix products and the other passes of all networks share.
package parallel

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// For calls f for i from 0 to n-1 on up to the given number of threads, which begin the calls in that order. Calls with the same
// thread never overlap, so each thread can have its own buffers.
func For(n, threads int, f func(thread, i int)) {
	if min(n, threads) <= 1 {
		for i := range n {
			f(0, i)
		}
		return
	}
	// The caller only waits. If it took a share, the goroutine that it started last would begin only after a delay.
	var next atomic.Int64
	var all sync.WaitGroup
	for thread := range min(n, threads) {
		all.Go(func() {
			for i := int(next.Add(1) - 1); i < n; i = int(next.Add(1) - 1) {
				f(thread, i)
			}
		})
	}
	all.Wait()
}

// Map returns f(0) to f(n-1), computed on up to the given number of threads, and the error with the lowest number.
func Map[T any](n, threads int, f func(i int) (T, error)) ([]T, error) {
	results := make([]T, n)
	errs := make([]error, n)
	For(n, threads, func(_, i int) { results[i], errs[i] = f(i) })
	return results, cmp.Or(errs...)
}

// Wake leaves a signal in a channel of capacity 1, unless one waits there already.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
