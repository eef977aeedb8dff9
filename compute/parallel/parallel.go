// Package parallel runs numbered pieces of work side by side, with an outcome that does not depend on their timing.
package parallel

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// Map returns f(0) to f(n-1), and the error with the lowest number. It uses up to atOnce goroutines, including the caller's.
func Map[T any](n, atOnce int, f func(i int) (T, error)) ([]T, error) {
	results, errs := make([]T, n), make([]error, n)
	var next atomic.Int64
	work := func() {
		for i := int(next.Add(1) - 1); i < n; i = int(next.Add(1) - 1) {
			results[i], errs[i] = f(i)
		}
	}
	var others sync.WaitGroup
	for range min(n, atOnce) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
	return results, cmp.Or(errs...)
}
