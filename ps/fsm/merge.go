package fsm

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// merge adds up the rows of pushes by the tree of lanes, in one pass over all of them. Gradients that a sparse push leaves out
// stay out.
type merge struct {
	summands summands
	cursors  []cursor // one per summand
	heads    []head   // of those with rows left, in the order of lanes
	// These are the memory of what next returns.
	keys   []shard.Key
	counts []uint32
	mask   []uint64
	sums   []float32
	have   []int
	// first and grads are the lanes that have a key and their gradients; spare is room
	// for sums of some of them, and zeros is a gradient that was left out.
	first        []int
	grads        [][]float32
	spare, zeros []float32
}

// cursor walks the rows of one table in one push, in ascending key order.
type cursor struct {
	first    int               // lane
	sections []wire.RowSection // all of them
	next     int               // section to go to
}

// head is a push's place in its section.
type head struct {
	key  shard.Key // at the place
	at   int
	of   *wire.RowSection
	read int // floats of its gradients
	lane *cursor
}

// load moves to the push's next section and reports whether there is one.
func (h *head) load() bool {
	if h.lane.next == len(h.lane.sections) {
		return false
	}
	s := &h.lane.sections[h.lane.next]
	h.lane.next++
	*h = head{key: s.Keys[0], of: s, lane: h.lane}
	return true
}

// left is the number of rows from the place to the end of the section.
func (h *head) left() int { return len(h.of.Keys) - h.at }

// present returns 1 if the row so far ahead has its gradient in the section, and else 0.
func (h *head) present(ahead int) uint64 {
	if h.of.Mask == nil {
		return 1
	}
	i := uint(h.at + ahead)
	return h.of.Mask[i/64] >> (i % 64) & 1
}

// take moves behind some rows, and returns their gradients, which are so many floats.
func (h *head) take(rows, floats int) []float32 {
	grads := h.of.Grads[h.read:][:floats]
	h.read += floats
	h.at += rows
	if h.at < len(h.of.Keys) {
		h.key = h.of.Keys[h.at]
	}
	return grads
}

// start sets the cursors to the start of a table in pushes and returns a bound of the rows
// that follow.
func (g *merge) start(id uint16, pushes *summands) (rows int) {
	g.heads = g.heads[:0]
	if more := len(pushes.of) - len(g.cursors); more > 0 {
		g.cursors = append(g.cursors, make([]cursor, more)...)
	}
	for i, l := range pushes.of {
		c := &g.cursors[i]
		*c = cursor{first: pushes.first[i], sections: c.sections[:0]}
		for _, ch := range l.chunks {
			for _, s := range ch.push.Rows {
				if s.Table == id {
					c.sections = append(c.sections, s)
					rows += len(s.Keys)
				}
			}
		}
		if h := (head{lane: c}); h.load() {
			g.heads = append(g.heads, h)
		}
	}
	return rows
}

// asPushed returns up to so many rows without a copy, if there is only one push and that has all their gradients.
func (g *merge) asPushed(most, width int) (rows wire.RowSection, ok bool) {
	if len(g.heads) != 1 || g.heads[0].of.Mask != nil {
		return rows, false
	}
	h := &g.heads[0]
	n := min(most, h.left())
	rows = wire.RowSection{Width: width, Keys: h.of.Keys[h.at:][:n], Counts: h.of.Counts[h.at:][:n]}
	rows.Grads = h.take(n, n*width)
	g.reload()
	return rows, true
}

// next returns up to so many sums, in memory that has room to spread them.
func (g *merge) next(most, width int) wire.RowSection {
	g.keys = slices.Grow(g.keys[:0], most)
	g.counts = slices.Grow(g.counts[:0], most)
	g.sums = slices.Grow(g.sums[:0], most*width)
	g.mask = append(g.mask[:0], make([]uint64, (most+63)/64)...)
	g.zeros = append(g.zeros[:0], make([]float32, width)...)
	for len(g.keys) < most && len(g.heads) > 1 {
		g.addLeast(width)
	}
	for len(g.keys) < most && len(g.heads) == 1 {
		g.copyRows(min(most-len(g.keys), g.heads[0].left()), width)
	}
	return wire.RowSection{Width: width, Keys: g.keys, Counts: g.counts, Mask: g.mask, Grads: g.sums}
}

// copyRows appends rows of the only push that has some left.
func (g *merge) copyRows(n, width int) {
	h := &g.heads[0]
	present := 0
	for i := range n {
		bit := h.present(i)
		at := uint(len(g.keys) + i)
		g.mask[at/64] |= bit << (at % 64)
		present += int(bit)
	}
	g.keys = append(g.keys, h.of.Keys[h.at:][:n]...)
	g.counts = append(g.counts, h.of.Counts[h.at:][:n]...)
	g.sums = append(g.sums, h.take(n, present*width)...)
	g.reload()
}

// addLeast appends the least key of all pushes, with its sum.
func (g *merge) addLeast(width int) {
	heads := g.heads
	least := heads[0].key
	for i := range heads {
		least = min(least, heads[i].key)
	}
	g.first = g.first[:0]
	g.grads = g.grads[:0]
	var count uint32
	var present uint64
	ended := false
	for i := range heads {
		h := &heads[i]
		if h.key != least {
			continue
		}
		count += h.of.Counts[h.at]
		bit := h.present(0)
		present |= bit
		g.first = append(g.first, h.lane.first)
		g.grads = append(g.grads, h.take(1, int(bit)*width))
		ended = ended || h.left() == 0
	}
	at := uint(len(g.keys))
	g.mask[at/64] |= present << (at % 64)
	g.keys = append(g.keys, least)
	g.counts = append(g.counts, count)
	if present != 0 {
		g.appendSum(width)
	}
	if ended {
		g.reload()
	}
}

// appendSum appends the sum of grads. Those that were left out are added too, because that turns -0 into 0.
func (g *merge) appendSum(width int) {
	for i, grad := range g.grads {
		if len(grad) == 0 {
			g.grads[i] = g.zeros
		}
	}
	at := len(g.sums)
	g.sums = g.sums[:at+width]
	g.addUp(g.sums[at:], g.first, g.grads)
}

// addUp leaves in sum the sum of the gradients of lanes, ascending, by their tree.
func (g *merge) addUp(sum []float32, lanes []int, grads [][]float32) {
	if len(lanes) == 1 {
		copy(sum, grads[0])
		return
	}
	k := branch(lanes)
	g.addUp(sum, lanes[:k], grads[:k])
	if len(lanes)-k == 1 {
		kernel.Add(sum, grads[k])
		return
	}
	g.aside(len(sum), func(rest []float32) {
		g.addUp(rest, lanes[k:], grads[k:])
		kernel.Add(sum, rest)
	})
}

// aside calls f with room for n numbers.
func (g *merge) aside(n int, f func(rest []float32)) {
	at := len(g.spare)
	g.spare = slices.Grow(g.spare, n)[:at+n]
	f(g.spare[at:])
	g.spare = g.spare[:at]
}

// reload takes the heads that came to the end of their section on, or out.
func (g *merge) reload() {
	kept := g.heads[:0]
	for _, h := range g.heads {
		if h.left() > 0 || h.load() {
			kept = append(kept, h)
		}
	}
	g.heads = kept
}

// forget drops what refers to the commands of the step.
func (g *merge) forget() {
	for i := range g.cursors {
		c := &g.cursors[i]
		clear(c.sections)
		c.sections = c.sections[:0]
	}
	clear(g.heads[:cap(g.heads)])
	g.heads = g.heads[:0]
	clear(g.grads[:cap(g.grads)])
	clear(g.summands.of)
}

// addTensor leaves in sum the sum of a tensor's gradients in the pushes of lanes, ascending, from one element on.
// It reports whether any has them.
func (g *merge) addTensor(t *DenseTensor, from int, sum []float32, lanes []int, of []*lane) (any bool) {
	if len(of) == 1 {
		return of[0].eachPart(t.ID, from, sum, func(sum, values []float32) { copy(sum, values) })
	}
	k := branch(lanes)
	switch {
	case !g.addTensor(t, from, sum, lanes[:k], of[:k]):
		return g.addTensor(t, from, sum, lanes[k:], of[k:])
	case len(of)-k == 1:
		of[k].eachPart(t.ID, from, sum, func(sum, values []float32) { wire.AddDense(sum, values, t.BF16) })
	default:
		g.aside(len(sum), func(rest []float32) {
			if g.addTensor(t, from, rest, lanes[k:], of[k:]) {
				wire.AddDense(sum, rest, t.BF16)
			}
		})
	}
	return true
}

// eachPart calls f for the parts of a tensor's gradient that belong to a sum from one element on, with their part of that
// sum. It reports whether the push has the tensor.
func (l *lane) eachPart(id uint16, from int, sum []float32, f func(sum, values []float32)) (any bool) {
	for _, ch := range l.chunks {
		for _, s := range ch.push.Dense {
			if s.ID != id {
				continue
			}
			any = true
			lo := max(s.Offset, from)
			hi := min(s.Offset+len(s.Values), from+len(sum))
			if lo < hi {
				f(sum[lo-from:hi-from], s.Values[lo-s.Offset:hi-s.Offset])
			}
		}
	}
	return any
}
