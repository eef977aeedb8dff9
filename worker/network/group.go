package network

import (
	"context"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/parallel"
)

// A group is slots whose rows are numbered once: neighbouring lanes of one step that make up a branch of the tree of lanes, or
// any single slot. The first slot pulls and pushes the embedding rows of all. Each lane reads the same array of rows, and adds
// its gradients into an array of its own with the same numbers, so adding lanes is a vector addition. A lane's sums begin at +0 and
// so are never -0, which is why the +0 of a lane that lacks a row changes no bit.

// groupLanesMax bounds a group, because each of its lanes clears and adds the rows of all.
const groupLanesMax = 4

// GroupLanes returns the most slots that a group may have. It is a power of two.
func (net *Network) GroupLanes() int {
	if net.lines == nil {
		return 1
	}
	return groupLanesMax
}

// join lets the slots of a group see the values and the embedding rows of the first.
func (net *Network) join(group []*Slot) {
	first := group[0]
	for _, s := range group {
		net.makeRoom(s)
		s.first = first
		s.index.valueList = &first.index.own
		s.tables = first.rows[:len(s.tables)]
	}
	for _, s := range group[1:] {
		for i := range s.tables {
			s.rows[i] = tableRows{width: net.Plan.Tables[i].Width}
		}
	}
}

// laneThreads returns how many threads should share the lanes of a group, in work that overlaps the computation of other steps.
func laneThreads(group []*Slot) int {
	var samples int64
	for _, s := range group {
		samples += s.Hi - s.Lo
	}
	return max(1, min(len(group), parallel.AllThreads(), int(samples/threadSamples)))
}

// threadSamples is the least number of samples that pays for such a thread.
const threadSamples = 256

// groupLines copies between the embedding rows of a group and its lines. It changes nothing in its strips.
type groupLines struct {
	strips []strip
	first  *Slot
	// sums has the gradients of the lanes that are added.
	sums  [groupLanesMax]*[]kernel.Lines
	lanes int
}

// rows returns the number of lines with a row. Each field has a line of zeros behind them, for the case that it has no rows.
func (g groupLines) rows() (n int) {
	for i := range g.first.tables {
		n += len(g.first.tables[i].unique.Keys)
	}
	return n
}

// each divides the lines with a row among the threads of all lanes, which are idle meanwhile.
func (g groupLines) each(f func(g groupLines, lo, hi int)) {
	rows := g.rows()
	parallel.Divide(parallel.PartsOf(g.lanes, rows*len(g.strips)*kernel.Line), rows, g, f)
}

// eachTable calls f for the rows [from, to) of each table that are among the lines [lo, hi), with the first of their lines.
func (g groupLines) eachTable(lo, hi int, f func(r *tableRows, from, to, line int)) {
	first := 0
	for i := range g.first.tables {
		r := &g.first.tables[i]
		if from, to := max(0, lo-first), min(len(r.unique.Keys), hi-first); from < to {
			f(r, from, to, first+from)
		}
		first += len(r.unique.Keys)
	}
}

// fillLines copies the rows that a group has pulled into its lines.
func (net *Network) fillLines(group []*Slot) {
	if net.lines == nil {
		return
	}
	g := groupLines{strips: net.lines.strips, first: group[0], lanes: len(group)}
	rows := g.rows()
	g.first.lines = Grow(g.first.lines, len(g.strips))
	for i := range g.strips {
		g.strips[i].zeroLines(&g.first.lines[i], rows, rows+len(net.Plan.Fields))
	}
	g.each(groupLines.load)
}

func (g groupLines) load(lo, hi int) {
	g.eachTable(lo, hi, func(r *tableRows, from, to, line int) {
		for i := range g.strips {
			g.first.lines[i].Load(line, g.strips[i].in(r.values[from*r.width:to*r.width], r.width))
		}
	})
}

// in is the strip's part of some rows.
func (st *strip) in(rows []float32, width int) kernel.Strided {
	part := kernel.Strided{Rows: rows, Stride: width, Vector: st.inRow, Scalar: -1}
	if st.scalar >= 0 {
		part.Scalar = st.scalarInRow
	}
	return part
}

// SumRows leaves the gradients of a group's embedding rows in its first slot, once all its slots are computed. These must still
// have their Dense and DDense, because a lane is computed again to find the cause of a gradient that is not usable.
func (net *Network) SumRows(ctx context.Context, group ...*Slot) error {
	if net.lines == nil {
		return nil
	}
	if !net.addLines(group) {
		for i, s := range group {
			alone := func() error {
				if err := net.computeWhole(ctx, s); err != nil {
					return err
				}
				net.addLines(group[i : i+1])
				return net.guardRows(ctx, s)
			}
			if err := net.explained(alone); err != nil {
				return err
			}
		}
		net.addLines(group) // only the sum is large, and a shard allows for that
	}
	for _, s := range group {
		gradientLines.Put(s.dLines)
		s.dLines = nil
	}
	return nil
}

// addLines sets the gradients of the embedding rows to the sum of some lanes, and reports whether they are usable. It may
// change the gradients of the lanes, unless there is only one.
func (net *Network) addLines(lanes []*Slot) (usable bool) {
	g := groupLines{strips: net.lines.strips, first: lanes[0].first, lanes: len(lanes)}
	for i, s := range lanes {
		g.sums[i] = s.dLines
	}
	for i := range g.first.tables {
		r := &g.first.tables[i]
		r.grads = Grow(r.grads, len(r.values))
	}
	g.first.unusable.Store(false)
	g.each(groupLines.store)
	return !g.first.unusable.Load()
}

// linesTogether is how many lines are added, stored and checked while they are in the nearest cache.
const linesTogether = 64

func (g groupLines) store(lo, hi int) {
	g.eachTable(lo, hi, func(r *tableRows, from, to, line int) {
		for ; from < to; from, line = from+linesTogether, line+linesTogether {
			n := min(linesTogether, to-from)
			grads := r.grads[from*r.width:][:n*r.width]
			for i := range g.strips {
				addBranch(g.sums[:g.lanes], i, line, line+n).Store(line, g.strips[i].in(grads, r.width))
			}
			if _, bad := unusable(grads); bad {
				g.first.unusable.Store(true)
			}
		}
	})
}

// addBranch adds the lines [lo, hi) of a strip by the tree of lanes, in the memory of the first lane, and returns that lane's strip.
func addBranch(lanes []*[]kernel.Lines, strip, lo, hi int) *kernel.Lines {
	if len(lanes) == 1 {
		return &(*lanes[0])[strip]
	}
	sum := addBranch(lanes[:len(lanes)/2], strip, lo, hi)
	other := addBranch(lanes[len(lanes)/2:], strip, lo, hi)
	kernel.Add(sum.Vectors[lo*kernel.Line:hi*kernel.Line], other.Vectors[lo*kernel.Line:hi*kernel.Line])
	kernel.Add(sum.Scalars[lo:hi], other.Scalars[lo:hi])
	return sum
}
