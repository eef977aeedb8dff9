package trainer

import (
	"math"
	"math/bits"
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/network"
)

// adder adds the gradients of neighbouring lanes that this worker computes, so that it
// pushes one sum and not every lane: what goes through the network and the shards' logs
// depends on the number of workers then, not on that of the lanes.
//
// The servers add up all lanes of a step by a binary tree (ps/fsm). What is added here
// are whole branches of it, so nobody can tell from the model who has added.
type adder struct {
	// branch has for every lane the number of lanes in the largest branch around it
	// whose lanes are all computed here.
	branch map[int]int

	// threads may share the tables of one sum.
	threads int

	sums []sumPool // by table

	mu sync.Mutex
	// waiting are the slots whose neighbours are still to come.
	waiting map[place]*slot
}

// sumPool is memory for the sums of one table. Few slots need it at a time, and it is larger than their own rows.
type sumPool = parallel.Pool[*client.RowGradients]

// place is a branch of the tree of lanes in one step.
type place struct {
	step         uint64
	first, lanes int
}

// newAdder takes the lanes that are computed in every step, in their order.
func newAdder(lanes []int, may bool, sums []sumPool) *adder {
	a := &adder{branch: make(map[int]int, len(lanes)), sums: sums, waiting: map[place]*slot{}}
	for _, l := range lanes {
		a.branch[l] = 1
	}
	if !may || !slices.IsSorted(lanes) {
		return a
	}
	for n := 2; n <= len(lanes); n *= 2 {
		for i := range lanes[:len(lanes)-n+1] {
			if first := lanes[i]; first%n == 0 && lanes[i+n-1] == first+n-1 {
				for _, l := range lanes[i : i+n] {
					a.branch[l] = n
				}
			}
		}
	}
	return a
}

// add takes a lane and returns the slot with the sum of its branch, nil while some of it is missing. Lanes may come in
// any order and from several goroutines: of two neighbours, the later one adds. Slots that are not needed any more go to free.
func (a *adder) add(s *slot, free func(*slot)) *slot {
	for 1+len(s.added.lanes) < a.branch[s.Lane] {
		other := a.meet(s)
		if other == nil {
			return nil
		}
		if other.Lane < s.Lane {
			s, other = other, s
		}
		a.addSlots(s, other)
		free(other)
	}
	return s
}

// meet returns the neighbour of a slot if it waits, and else leaves the slot to wait for it.
func (a *adder) meet(s *slot) *slot {
	lanes := 1 + len(s.added.lanes)
	beside := place{s.Step, s.Lane ^ lanes, lanes}
	a.mu.Lock()
	defer a.mu.Unlock()
	other := a.waiting[beside]
	delete(a.waiting, beside)
	if other == nil {
		a.waiting[place{s.Step, s.Lane, lanes}] = s
	}
	return other
}

// added is what a slot has of the lanes behind its own.
type added struct {
	lanes []addedLane
	// rows are the gradients of all of them, by table. They are in memory of adder.sums, or where that is nil in the slot's own.
	rows   []client.RowGradients
	memory []*client.RowGradients
}

type addedLane struct {
	lane    int
	lossSum float64
	samples int
}

// eachLane calls f for the slot's lane and those added to it.
func (s *slot) eachLane(f func(lane int, lossSum float64, samples int)) {
	f(s.Lane, s.LossSum, s.Data.N)
	for _, l := range s.added.lanes {
		f(l.lane, l.lossSum, l.samples)
	}
}

// gradients returns the gradients of the rows of the slot's lane, and of the lanes that were added to it.
func (s *slot) gradients() []client.RowGradients {
	if len(s.added.lanes) > 0 {
		return s.added.rows
	}
	return s.Gradients()
}

// release takes back the memory of a slot's sum.
func (a *adder) release(s *slot) {
	for i := range s.added.memory {
		a.replace(s, i, nil)
	}
}

// replace gives a slot's sum of one table other memory, and takes back what it had.
func (a *adder) replace(s *slot, table int, memory *client.RowGradients) {
	if old := s.added.memory[table]; old != nil {
		a.sums[table].Give(old)
	}
	s.added.memory[table] = memory
}

// adderFloats is the least number of gradients that pays for a thread.
const adderFloats = 1 << 14

// placePool has room for addRows.
var placePool = sync.Pool{New: func() any { return new([]int32) }}

// addSlots adds to s what another slot has. Within a group, that has no embedding rows.
func (a *adder) addSlots(s, o *slot) {
	s.added.rows = append(s.added.rows[:0], s.gradients()...)
	s.added.memory = network.Grow(s.added.memory, len(s.added.rows))
	mine, others := s.added.rows, o.gradients()
	tasks := []func(){func() {
		for i, d := range s.sent {
			wire.AddDense(d, o.sent[i], slices.Contains(s.packed, uint16(i)))
		}
	}}
	floats := 0
	for i := range mine {
		if len(others[i].Keys) == 0 {
			continue
		}
		floats += len(mine[i].Values) + len(others[i].Values)
		tasks = append(tasks, func() {
			places := placePool.Get().(*[]int32)
			defer placePool.Put(places)
			*places = network.Grow(*places, len(mine[i].Keys)+len(others[i].Keys))
			sum := a.sums[i].Take(func() *client.RowGradients { return new(client.RowGradients) })
			addRows(sum, mine[i], others[i], *places)
			a.replace(s, i, sum)
			mine[i] = *sum
		})
	}
	parallel.For(len(tasks), min(a.threads, floats/adderFloats), func(_, i int) { tasks[i]() })
	o.eachLane(func(lane int, lossSum float64, samples int) {
		s.added.lanes = append(s.added.lanes, addedLane{lane, lossSum, samples})
	})
}

// addRows leaves in sum the rows of a and b, those of both added up. places has room for the rows of both.
func addRows(sum *client.RowGradients, a, b client.RowGradients, places []int32) {
	ofA, ofB := places[:len(a.Keys)], places[len(a.Keys):]
	n := merge(ofA, ofB, a.Keys, b.Keys)
	keys, counts, values := network.Grow(sum.Keys, n), network.Grow(sum.Counts, n), network.Grow(sum.Values, n*a.Width)
	clear(counts)
	for done := copy(values, negativeZero); done < len(values); {
		done += copy(values[done:], values[:done])
	}
	add := func(g client.RowGradients, places []int32) {
		for i, at := range places {
			keys[at] = g.Keys[i]
			counts[at] += g.Counts[i]
		}
		kernel.ScatterRows(values, g.Width, g.Values, g.Width, places)
	}
	add(a, ofA)
	add(b, ofB)
	sum.Table, sum.Width, sum.Keys, sum.Counts, sum.Values = a.Table, a.Width, keys, counts, values
}

// negativeZero, unlike 0, leaves every number as it is when it is added.
var negativeZero = []float32{math.Float32frombits(1 << 31)}

// merge finds the places of two ascending lists in their union, and returns its length. It has no branch on the keys.
func merge(ofA, ofB []int32, a, b []shard.Key) (n int) {
	i, j := 0, 0
	for ; i < len(a) && j < len(b); n++ {
		ofA[i], ofB[j] = int32(n), int32(n)
		_, less := bits.Sub64(uint64(a[i]), uint64(b[j]), 0)
		_, greater := bits.Sub64(uint64(b[j]), uint64(a[i]), 0)
		i, j = i+1-int(greater), j+1-int(less)
	}
	for _, rest := range [][]int32{ofA[i:], ofB[j:]} {
		for k := range rest {
			rest[k], n = int32(n), n+1
		}
	}
	return n
}
