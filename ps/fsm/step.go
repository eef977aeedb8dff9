package fsm

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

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
	m.stepAll(step, img)
	m.expire(step.T, img)
	m.merge.forget()
	m.version++
	m.reduction.next()
}

// stepAll updates all tensors and tables, side by side if the step is large. img may be nil.
func (m *model) stepAll(step optim.Step, img *image) {
	n := len(m.dense) + len(m.tables)
	update := func(g *merge, i int) {
		if ti := i - len(m.dense); ti >= 0 {
			m.stepTable(g, ti, step, img)
			m.sweep(ti, step.T)
		} else {
			m.stepTensor(g, i, step, img)
		}
	}
	work := rowUpdateCost * m.applied(&m.merge).rowFloats()
	for _, d := range m.dense {
		work += d.schema.Size / 4
	}
	threads := threadsFor(n, work)
	if threads == 1 {
		for i := range n {
			update(&m.merge, i)
		}
		return
	}
	for len(m.merges) < threads {
		m.merges = append(m.merges, new(merge))
	}
	parallel.For(n, threads, func(thread, i int) { update(m.merges[thread], i) })
	for _, g := range m.merges {
		g.forget()
	}
}

// rowFloats counts the gradients of rows in the pushes.
func (s *summands) rowFloats() (n int) {
	for _, l := range s.of {
		for _, ch := range l.chunks {
			for _, section := range ch.push.Rows {
				n += len(section.Keys) * section.Width
			}
		}
	}
	return n
}

// stepTable updates the rows of one table. img may be nil.
func (m *model) stepTable(g *merge, ti int, step optim.Step, img *image) {
	t := m.tables[ti]
	waits := t.table.Waiting() != nil && !t.table.Schema().CountedFirst
	var keep func(keys []shard.Key) []float32
	if img != nil {
		keep = func(keys []shard.Key) []float32 { return img.tables[ti].add(keys, t.before) }
	}
	m.merged(g, ti, func(rows int) int {
		t.table.Expect(rows)
		if img != nil && !waits {
			img.tables[ti].reserve(rows, t.before)
		}
		if threads := threadsWithin(rowUpdateCost * rows * t.width); threads > 1 {
			return 2 * threads * threadFloats / t.width
		}
		if waits { // most keys may have no row
			return min(4*mergeRows, 4*mergeFloats/t.width)
		}
		return 0
	}, func(keys []shard.Key, counts []uint32, sums []float32) {
		t.table.UpdateKeeping(threadsWithin(rowUpdateCost*len(sums)), keep, keys, counts, sums, step)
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
	clip := m.clip()
	rounds := m.schema.roundsTable(t.id)
	unchanged := !rounds && clip >= 1 && !slices.ContainsFunc(m.schema.Tables[ti].Columns, func(c table.Column) bool { return c.Frozen })
	for len(g.heads) > 0 {
		if unchanged {
			if s, ok := g.asPushed(block, t.width); ok {
				f(s.Keys, s.Counts, s.Grads)
				continue
			}
		}
		s := g.next(block, t.width)
		if rounds {
			kernel.PackBF16(s.Grads, s.Grads)
			kernel.UnpackBF16(s.Grads)
		}
		s.Spread()
		t.table.ClearFrozen(s.Keys, s.Grads)
		if clip < 1 && !m.schema.Tables[ti].Sums() {
			kernel.Scale(clip, s.Grads)
		}
		f(s.Keys, s.Counts, s.Grads)
	}
}

// stepTensor updates a dense tensor, unless no lane carries it. img may be nil.
func (m *model) stepTensor(g *merge, i int, step optim.Step, img *image) {
	d := m.dense[i]
	if !m.sumTensor(g, d) || m.schema.Frozen(d.schema.Layer, m.schema.Base+step.T) {
		return
	}
	if img != nil {
		img.dense[i] = append(img.dense[i][:0], d.weights()...)
	}
	if clip := m.clip(); clip < 1 && !d.running() {
		kernel.Scale(clip, d.grad)
	}
	d.update(step)
}

// sumDense sums the lanes of the dense tensors by their tree and reports whether any
// lane carries them: one without samples does not.
func (m *model) sumDense() (any bool) {
	for _, d := range m.dense {
		any = m.sumTensor(&m.merge, d) || any
	}
	return any
}

// sumTensor is sumDense for one tensor.
func (m *model) sumTensor(g *merge, d *tensor) bool {
	pushes := m.applied(g)
	if !g.addTensor(&d.schema, 0, d.grad[:d.schema.floats(true)], pushes.first, pushes.of) {
		return false
	}
	if d.schema.BF16 {
		kernel.UnpackBF16(d.grad)
	}
	return true
}
