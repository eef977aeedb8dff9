package schema

import (
	"sync"

	"github.com/fathom-train/fathom/compute/parallel"
)

// Columns and candidates are measured side by side. All that decides, warns or adds up floats then takes the results in their
// order, so the job does not depend on the number of cores.

// threadsMax bounds the threads, each of which may hold some numbers for every record of the sample.
const threadsMax = 16

// threads returns how many threads each uses at most.
func threads() int { return parallel.Cores(threadsMax) }

// each calls f with the numbers below n, side by side.
func each(n int, f func(i int)) {
	parallel.For(n, threads(), func(_, i int) { f(i) })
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
