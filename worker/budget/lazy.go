package budget

import (
	"runtime"
	"sync"

	"github.com/fathom-train/fathom/compute/parallel"
)

// lazy is a value that candidates share. The first one that needs it computes it, while the others wait. A failure is not kept,
// because it may only mean that this candidate was given up.
type lazy[T any] struct {
	mu    sync.Mutex
	known bool
	value T
}

func (l *lazy[T]) get(compute func() (T, error)) (none T, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.known {
		value, err := compute()
		if err != nil {
			return none, err
		}
		l.value, l.known = value, true
	}
	return l.value, nil
}

// perKey has a value for each key, which begins as the zero value. Several goroutines may use it.
type perKey[K comparable, V any] struct{ values sync.Map }

func (p *perKey[K, V]) of(key K) *V {
	value, _ := p.values.LoadOrStore(key, new(V))
	return value.(*V)
}

// together does some steps side by side, and returns the error of the first one that fails.
func together(steps ...func() error) error {
	_, err := parallel.Map(len(steps), runtime.GOMAXPROCS(0), func(i int) (none struct{}, _ error) { return none, steps[i]() })
	return err
}

// tablesAtOnce bounds the threads of one pass over the tables, and so its memory. Several candidates make such passes at a time.
const tablesAtOnce = 8

// eachTable works on so many tables side by side.
func eachTable[T any](n int, f func(table int) (T, error)) ([]T, error) {
	return parallel.Map(n, parallel.Cores(tablesAtOnce), f)
}

// forEachTable is eachTable for work that has no result and cannot fail.
func forEachTable(n int, f func(table int)) {
	parallel.For(n, parallel.Cores(tablesAtOnce), func(_, table int) { f(table) })
}
