package schema

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// Columns and candidates are measured side by side. All that decides, warns or adds up floats then takes the results in their
// order, so the job does not depend on the number of cores.

// threadsMax bounds the threads, each of which may hold some numbers for every record of the sample.
const threadsMax = 16

// threads returns how many threads eachOn uses at most.
func threads() int { return min(runtime.GOMAXPROCS(0), threadsMax) }

// each calls f with the numbers below n, side by side.
func each(n int, f func(i int)) {
	eachOn(n, threads(), func(_, i int) { f(i) })
}

// eachOn is each on up to so many threads. Calls with the same thread do not overlap.
func eachOn(n, threads int, f func(thread, i int)) {
	var next atomic.Int64
	work := func(thread int) {
		for i := int(next.Add(1) - 1); i < n; i = int(next.Add(1) - 1) {
			f(thread, i)
		}
	}
	var others sync.WaitGroup
	for thread := 1; thread < min(n, threads); thread++ {
		others.Go(func() { work(thread) })
	}
	work(0)
	others.Wait()
}

// rangeRecords is how many records are worth waking a thread for.
const rangeRecords = 1 << 13

// eachRange divides so many records into ranges, and calls f with these side by side.
func eachRange(records int, f func(lo, hi int)) {
	each((records+rangeRecords-1)/rangeRecords, func(i int) { f(i*rangeRecords, min((i+1)*rangeRecords, records)) })
}

// memo computes the value of each key once. Its zero value is empty, and it is safe for concurrent use.
type memo[K comparable, V any] struct {
	mu     sync.Mutex
	values map[K]func() V
}

func (m *memo[K, V]) get(key K, compute func() V) V {
	m.mu.Lock()
	if m.values == nil {
		m.values = map[K]func() V{}
	}
	value := m.values[key]
	if value == nil {
		value = sync.OnceValue(compute)
		m.values[key] = value
	}
	m.mu.Unlock()
	return value()
}
