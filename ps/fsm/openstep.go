package fsm

import (
	"math/bits"
	"slices"

	"github.com/fathom-train/fathom/ps/wire"
)

// openStep holds the pushes of a step that is not applied yet.
//
// A push has the gradients of one lane, or the sum of those of 2, 4, 8 or more
// neighbours. They have their places in a binary tree: lane l is at leaves+l, and i
// is the place of the sum of what belongs to 2i and 2i+1. All lanes are added up as
// this tree says, so that it does not matter who adds which of them.
type openStep struct {
	phase  uint32  // of all chunks; set by the first
	factor float32 // of the learning rates; likewise
	tree   []lane
	leaves int    // the least power of two that is not below the number of lanes
	there  []bool // the lanes that a complete push has
	// complete is the number of those.
	complete int
	chunks   int
}

func newOpenStep(lanes int) *openStep {
	leaves := 1 << bits.Len(uint(lanes-1))
	return &openStep{tree: make([]lane, leaves+lanes), leaves: leaves, there: make([]bool, lanes)}
}

func (o *openStep) full() bool { return o.complete == len(o.there) }

// lane returns the place of a single lane.
func (o *openStep) lane(l int) *lane { return &o.tree[o.leaves+l] }

// place is where in the tree a push belongs.
func (o *openStep) place(id wire.PushID) int {
	return (o.leaves + int(id.Lane)) / (1 + int(id.More))
}

// covers reports whether complete pushes have all lanes of this one.
func (o *openStep) covers(id wire.PushID) bool {
	return !slices.Contains(o.there[id.Lane:][:1+int(id.More)], false)
}

// completed notes a complete push. What its lanes have sent apart is not needed any
// more.
func (o *openStep) completed(id wire.PushID) {
	for l := range o.there[id.Lane:][:1+int(id.More)] {
		if at := int(id.Lane) + l; !o.there[at] {
			o.there[at] = true
			o.complete++
		}
	}
	for lo, hi := 2*o.place(id), 2*o.place(id)+2; lo < len(o.tree); lo, hi = 2*lo, 2*hi {
		for i := lo; i < min(hi, len(o.tree)); i++ {
			o.tree[i].empty(func(*chunk) {})
		}
	}
}

// summands are complete pushes that together have each lane once, in the order of lanes.
type summands struct {
	first []int // lane of each, which may be the first of several
	of    []*lane
}

func (s *summands) add(first int, l *lane) { s.first, s.of = append(s.first, first), append(s.of, l) }

// collect adds the pushes that make up what belongs to a place of the tree.
func (o *openStep) collect(to *summands, at int) {
	switch {
	case at >= len(o.tree): // behind the last lane
	case o.tree[at].complete():
		to.add(at<<(bits.Len(uint(o.leaves))-bits.Len(uint(at)))-o.leaves, &o.tree[at])
	case at < o.leaves:
		o.collect(to, 2*at)
		o.collect(to, 2*at+1)
	}
}

// branch splits lanes, two or more and ascending, at the second branch of the least part
// of the tree that has them all.
func branch(lanes []int) int {
	bit := 1 << (bits.Len(uint(lanes[0]^lanes[len(lanes)-1])) - 1)
	i := 1
	for lanes[i]&bit == 0 {
		i++
	}
	return i
}
