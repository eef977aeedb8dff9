package fsm

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// merge holds the buffers of applying a step.
type merge struct {
	summands summands
	cursors  []cursor // one per summand
	heads    []head   // of those with rows left, in the order of lanes
	keys     []shard.Key
	counts   []uint32
	sums     []float32
	have     []int
	// first and grads are the lanes that have a key and their gradients; spare is room
	// for sums of some of them.
	first []int
	grads [][]float32
	spare []float32
}

// cursor walks the rows of one table in one push, in ascending key order.
type cursor struct {
	first    int               // lane
	sections []wire.RowSection // all of them
	next     int               // section to go to
}

// head is a push's place in its section.
type head struct {
	keys   []shard.Key // what is left
	counts []uint32    // likewise
	grads  []float32   // likewise
	lane   *cursor
}

// load moves to the push's next section and reports whether there is one.
func (h *head) load() bool {
	if h.lane.next == len(h.lane.sections) {
		return false
	}
	s := &h.lane.sections[h.lane.next]
	h.lane.next++
	h.keys, h.counts, h.grads = s.Keys, s.Counts, s.Grads
	return true
}

// skip moves behind n rows of the section.
func (h *head) skip(n, width int) {
	h.keys, h.counts, h.grads = h.keys[n:], h.counts[n:], h.grads[n*width:]
}

// Rows are merged and updated in blocks: small enough to stay in the nearest
// cache, large enough for the table to fetch rows ahead.
const (
	mergeRows   = 256
	mergeFloats = 8 << 10
)

// open is the first open step as the optimizers see it.
func (m *model) open() optim.Step {
	return optim.Step{T: m.version + 1 - m.schema.Base, Rate: m.openSteps[0].factor}
}

// step applies the first open step, which is complete, and makes it the current version.
func (m *model) step() {
	step := m.open()
	img := m.nextImage()
	m.setTrust()
	m.keepFactor(step)
	m.stepTables(step, img)
	m.expire(step.T, img)
	m.stepDense(step, img)
	m.merge.forget()
	m.version++
	m.reduction.next()
}

// stepTables updates all tables, side by side if the step is large. img may be nil.
func (m *model) stepTables(step optim.Step, img *image) {
	threads := threadsFor(len(m.tables), m.applied(&m.merge).rowFloats())
	if threads == 1 {
		for i := range m.tables {
			m.stepTable(&m.merge, i, step, img)
			m.sweep(i, step.T)
		}
		return
	}
	for len(m.merges) < threads {
		m.merges = append(m.merges, &merge{cursors: make([]cursor, m.schema.Lanes)})
	}
	sideBySide(threads, len(m.tables), func(thread, i int) {
		m.stepTable(m.merges[thread], i, step, img)
		m.sweep(i, step.T)
	})
	for _, g := range m.merges {
		g.forget()
	}
}

// rowFloats counts the gradients of rows in the pushes.
func (s *summands) rowFloats() (n int) {
	for _, l := range s.of {
		for _, ch := range l.chunks {
			for _, section := range ch.push.Rows {
				n += len(section.Grads)
			}
		}
	}
	return n
}

// stepTable updates the rows of one table. img may be nil.
func (m *model) stepTable(g *merge, ti int, step optim.Step, img *image) {
	t := m.tables[ti]
	waits := t.table.Waiting() != nil
	m.merged(g, ti, func(rows int) int {
		t.table.Expect(rows)
		if img != nil && !waits {
			img.tables[ti].reserve(rows, t.before)
		}
		if threads := threadsWithin(rows * t.width); threads > 1 {
			return 2 * threads * threadFloats / t.width
		}
		return 0
	}, func(keys []shard.Key, counts []uint32, sums []float32) {
		var before []float32
		if img != nil {
			before = img.tables[ti].add(keys, t.before)
		}
		t.table.UpdateRowsOn(threadsWithin(len(sums)), before, keys, counts, sums, step)
		if img != nil && waits {
			img.tables[ti].dropWaiting(len(keys), t)
		}
	})
}

// merged merges the lanes of one table and calls f for blocks of rows: keys
// ascending, the gradients of a key summed by the tree of lanes and clipped. Before, it
// calls start, if there is one, with a bound of the rows. That may return a larger size for the blocks. f must not change its arguments.
func (m *model) merged(g *merge, ti int, start func(rows int) (block int), f func(keys []shard.Key, counts []uint32, sums []float32)) {
	t := m.tables[ti]
	rows := g.start(t.id, m.applied(g))
	block := max(1, min(mergeRows, mergeFloats/t.width))
	if start != nil {
		block = max(block, start(rows))
	}
	g.reserve(block, t.width)
	clip := m.clip()
	rounds := m.roundsTable(t.id)
	asPushed := !rounds && clip >= 1 && !slices.ContainsFunc(m.schema.Tables[ti].Columns, func(c table.Column) bool { return c.Frozen })
	for {
		if asPushed && len(g.heads) == 1 { // there is nothing to add or to change, and so no need for a copy
			h := &g.heads[0]
			n := min(block, len(h.keys))
			f(h.keys[:n], h.counts[:n], h.grads[:n*t.width])
			h.skip(n, t.width)
			g.reload()
			continue
		}
		n := g.next(t.width)
		if n == 0 {
			return
		}
		sums := g.sums[:n*t.width]
		if rounds {
			kernel.PackBF16(sums, sums)
			kernel.UnpackBF16(sums)
		}
		t.table.ClearFrozen(g.keys[:n], sums)
		if clip < 1 && !m.schema.Tables[ti].Sums() {
			kernel.Scale(clip, sums)
		}
		f(g.keys[:n], g.counts[:n], sums)
	}
}

// reserve makes room for so many rows at a time.
func (g *merge) reserve(rows, width int) {
	g.keys = slices.Grow(g.keys[:0], rows)[:rows]
	g.counts = slices.Grow(g.counts[:0], rows)[:rows]
	g.sums = slices.Grow(g.sums[:0], rows*width)[:rows*width]
}

// next fills keys, counts and sums with the next rows and returns their number.
func (g *merge) next(width int) (n int) {
	for ; n < len(g.keys) && len(g.heads) > 0; n++ {
		if len(g.heads) == 1 { // nothing to add
			h := &g.heads[0]
			k := copy(g.keys[n:], h.keys)
			copy(g.counts[n:], h.counts[:k])
			copy(g.sums[n*width:], h.grads[:k*width])
			if h.skip(k, width); len(h.keys) == 0 {
				g.reload()
			}
			n += k - 1
			continue
		}
		least := g.heads[0].keys[0]
		for i := range g.heads[1:] {
			least = min(least, g.heads[1+i].keys[0])
		}
		g.keys[n] = least
		g.first, g.grads = g.first[:0], g.grads[:0]
		gone := false
		g.counts[n] = 0
		for i := range g.heads {
			h := &g.heads[i]
			if h.keys[0] != least {
				continue
			}
			g.first, g.grads = append(g.first, h.lane.first), append(g.grads, h.grads[:width])
			g.counts[n] += h.counts[0]
			h.skip(1, width)
			gone = gone || len(h.keys) == 0
		}
		g.addUp(g.sums[n*width:(n+1)*width], g.first, g.grads)
		if gone {
			g.reload()
		}
	}
	return n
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
		if len(h.keys) > 0 || h.load() {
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

// start sets the cursors to the start of a table in pushes and returns a bound of the rows
// that follow.
func (g *merge) start(id uint16, pushes *summands) (rows int) {
	g.heads = g.heads[:0]
	for i, l := range pushes.of {
		c := &g.cursors[i]
		c.first, c.sections, c.next = pushes.first[i], c.sections[:0], 0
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

// stepDense updates each dense tensor once, or none when no lane carries any.
// img may be nil.
func (m *model) stepDense(step optim.Step, img *image) {
	if !m.sumDense() {
		return
	}
	clip := m.clip()
	for i, d := range m.dense {
		if m.schema.Frozen(d.schema.Layer, m.schema.Base+step.T) {
			continue
		}
		if img != nil {
			img.dense[i] = append(img.dense[i][:0], d.weights()...)
		}
		if clip < 1 && !d.running() {
			kernel.Scale(clip, d.grad)
		}
		d.update(step)
	}
}

// sumDense sums the lanes of the dense tensors by their tree and reports whether any
// lane carries them: one without samples does not.
func (m *model) sumDense() (any bool) {
	pushes := m.applied(&m.merge)
	for _, d := range m.dense {
		if !m.merge.addTensor(&d.schema, d.grad[:d.schema.floats(true)], pushes.first, pushes.of) {
			continue
		}
		if any = true; d.schema.BF16 {
			kernel.UnpackBF16(d.grad)
		}
	}
	return any
}

// addTensor leaves in sum the sum of a tensor's gradients in the pushes of lanes,
// ascending, and reports whether any has them.
func (g *merge) addTensor(t *DenseTensor, sum []float32, lanes []int, of []*lane) (any bool) {
	if len(of) == 1 {
		return of[0].eachPart(t.ID, func(at int, values []float32) { copy(sum[at:], values) })
	}
	k := branch(lanes)
	switch {
	case !g.addTensor(t, sum, lanes[:k], of[:k]):
		return g.addTensor(t, sum, lanes[k:], of[k:])
	case len(of)-k == 1:
		of[k].eachPart(t.ID, func(at int, values []float32) { wire.AddDense(sum[at:at+len(values)], values, t.BF16) })
	default:
		g.aside(len(sum), func(rest []float32) {
			if g.addTensor(t, rest, lanes[k:], of[k:]) {
				wire.AddDense(sum, rest, t.BF16)
			}
		})
	}
	return true
}

// eachPart calls f for the parts of a tensor's gradient and reports whether there are any.
func (l *lane) eachPart(id uint16, f func(at int, values []float32)) (any bool) {
	for _, ch := range l.chunks {
		for _, s := range ch.push.Dense {
			if s.ID == id {
				f(s.Offset, s.Values)
				any = true
			}
		}
	}
	return any
}
