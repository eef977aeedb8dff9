package trainer

import (
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/network"
)

// group is neighbouring lanes of one step whose rows are numbered, pulled and added up together (package network). Groups are reused
// with their slots, because the first slot needs more memory than the others.
type group struct {
	slots []*slot
	// batches has the same slots as a Network takes them.
	batches []*network.Slot
	bundle  *bundle // that pulls its rows

	// prepared turns the pulled rows into what the lanes read, on the first thread that gets one of them.
	prepared sync.Once
	// uncomputed counts the lanes that are not computed yet.
	uncomputed atomic.Int32
	// users are each slot until it is added to another or pushed, and the cache of records.
	users atomic.Int32
}

// begin gives a group the lanes of another step.
func (g *group) begin(b *bundle, lanes []int) {
	g.slots = slices.Grow(g.slots[:0], len(lanes))[:len(lanes)] // with the slots that it has had
	g.batches = g.batches[:0]
	for i, lane := range lanes {
		if g.slots[i] == nil {
			g.slots[i] = &slot{group: g}
		}
		g.slots[i].Lane = lane
		g.batches = append(g.batches, &g.slots[i].Slot)
	}
	g.bundle = b
	g.prepared = sync.Once{}
	g.uncomputed.Store(int32(len(lanes)))
	g.users.Store(int32(len(lanes) + 1))
}

// eachSlot calls f for the slots side by side.
func (g *group) eachSlot(f func(s *slot) error) error {
	_, err := parallel.Map(len(g.slots), parallel.AllThreads(), func(i int) (struct{}, error) { return struct{}{}, f(g.slots[i]) })
	return err
}

// cutLanes cuts a worker's lanes into bundles, and these into groups. A group is a branch of the tree of lanes within the branch
// that the adder gives its lanes, because a push must have the keys of its own lanes and no others.
func cutLanes(lanes []int, branch map[int]int, bundleLanes, groupLanes int) (bundles [][][]int) {
	groupLanes = min(groupLanes, 1<<(bits.Len(uint(bundleLanes))-1))
	for room := 0; len(lanes) > 0; {
		n := min(branch[lanes[0]], groupLanes)
		if n > room {
			bundles = append(bundles, nil)
			room = bundleLanes
		}
		last := &bundles[len(bundles)-1]
		*last = append(*last, lanes[:n])
		room -= n
		lanes = lanes[n:]
	}
	return bundles
}
