package optim

import (
	"slices"

	"github.com/fathom-train/fathom/compute/kernel"
)

// Block collects rows, and then reads or updates them together.
type Block struct {
	of     *Rows
	factor MeanRate

	// n rows have been added. The other places have idle rows of zeros.
	n                    int
	rows, gradients, out [BlockRows][]float32
	last                 [BlockRows]uint64
	pace                 perRow
	count                [BlockRows]uint32
	idle, discarded      []float32

	// numbers are the rows and g their gradients, transposed. columns are views of them.
	numbers, g []perRow
	columns    []columnLanes
	timings    []timing // by timetable
	update     updateLanes
}

// Block returns an empty block. factor is asked only about steps that rows have missed.
func (r *Rows) Block(factor MeanRate) *Block {
	b, _ := r.blocks.Get().(*Block)
	if b == nil {
		b = r.newBlock()
	}
	b.factor = factor
	return b
}

// Release gives an empty block back for others to use.
func (b *Block) Release() {
	clear(b.rows[:])
	clear(b.gradients[:])
	clear(b.out[:])
	b.factor = nil
	b.of.blocks.Put(b)
}

func (r *Rows) newBlock() *Block {
	b := &Block{of: r, idle: make([]float32, r.numbers), discarded: make([]float32, r.numbers),
		numbers: make([]perRow, r.numbers), g: make([]perRow, r.width)}
	drift, decay := make([]perRow, r.width), make([]perRow, r.width)
	for i := range r.columns {
		c := &r.columns[i]
		slots := b.numbers[c.Slots:c.end()]
		view := columnLanes{w: b.numbers[c.Weights:][:c.Width], g: b.g[c.Weights:][:c.Width], m: slots[:c.Width], drift: drift, decay: decay}
		if c.rowWise() {
			view.v = make([]perRow, c.Width)
		} else {
			view.v = slots[c.Width : 2*c.Width]
		}
		if c.Config.AverageSteps > 0 {
			view.average = slots[len(slots)-c.Width:]
		}
		b.columns = append(b.columns, view)
	}
	for _, t := range r.timetables {
		b.timings = append(b.timings, timing{timetable: t})
	}
	return b
}

// Full reports whether no more rows can be added.
func (b *Block) Full() bool { return b.n == BlockRows }

// AddRead adds a row for Read, which writes its result to dst. last is the last step that the row has seen. dst has room
// for the weights or is the row itself, which then gets its slots too.
func (b *Block) AddRead(dst, row []float32, last uint64) {
	_ = dst[b.of.width-1] // the vector code does not check
	n := b.n
	b.out[n], b.rows[n], b.last[n] = dst, row[:b.of.numbers], last
	b.n++
}

// AddUpdate adds a row for Update, with the gradient of all its weights. pace multiplies the learning rate of this row,
// and count is its Step.Count.
func (b *Block) AddUpdate(row, g []float32, last uint64, pace float32, count uint32) {
	b.gradients[b.n], b.pace[b.n], b.count[b.n] = g[:b.of.width], pace, count
	b.AddRead(row, row, last)
}

// Read writes the rows as they are after a step, and empties the block. A row that is past the step stays as it is.
func (b *Block) Read(step uint64) {
	if b.n == 0 {
		return
	}
	b.load(step)
	b.cross(step)
	numbers := b.of.numbers
	for _, dst := range b.out[:b.n] {
		if len(dst) < numbers {
			numbers = b.of.width
		}
	}
	b.store(step, numbers)
}

// Update takes the rows across their gaps and through a step, and empties the block. steps has the step of each column;
// they differ only in Rate and Trust.
func (b *Block) Update(steps []Step) {
	if b.n == 0 {
		return
	}
	step := steps[0].T
	b.load(step - 1)
	if !b.standsAt(step - 1) {
		b.cross(step - 1)
	}
	for i := b.n; i < BlockRows; i++ {
		b.gradients[i] = b.idle
	}
	loadLanes(b.g, &b.gradients)
	for i := range b.columns {
		c, view, s := &b.of.columns[i], &b.columns[i], steps[i]
		constants := &c.constants
		if s.Trust != 0 {
			constants = &c.untrusted
		}
		if i == 0 || c.timetable != b.of.columns[i-1].timetable || s != steps[i-1] {
			b.setUpdate(c, s)
		}
		if c.rowWise() {
			b.nextSecond(c, view)
		}
		stepLanes(view, constants, &b.update, b.n)
	}
	b.store(step, b.of.numbers)
}

// standsAt reports whether cross would change nothing but the sign of a zero, which store drops anyway. Without a gap it
// multiplies its terms by 0, so these must not overflow.
func (b *Block) standsAt(step uint64) bool {
	for i := range b.of.columns {
		if c := &b.of.columns[i]; c.rowWise() || c.Config.Epsilon < 1e-12 || b.timings[c.timetable].swapped(step) {
			return false
		}
	}
	return slices.Min(b.last[:]) >= step && kernel.SumSquares(flat(b.numbers)) < 1<<20
}

// load transposes the rows. The idle ones stand at a step.
func (b *Block) load(step uint64) {
	for i := b.n; i < BlockRows; i++ {
		b.rows[i], b.out[i], b.last[i] = b.idle, b.discarded, step
	}
	loadLanes(b.numbers, &b.rows)
}

// cross takes the loaded rows to a step. Weights and averages are then in their own places.
func (b *Block) cross(step uint64) {
	for i := range b.timings {
		if t := &b.timings[i]; t.c.EveryRow {
			t.setGaps(&b.last, step, b.factor)
		}
	}
	for i := range b.columns {
		c, view := &b.of.columns[i], &b.columns[i]
		if !c.Config.EveryRow {
			continue
		}
		t := &b.timings[c.timetable]
		for _, row := range t.swappedRows {
			for j := range view.average {
				view.w[j][row], view.average[j][row] = view.average[j][row], view.w[j][row]
			}
		}
		if !c.rowWise() {
			skipLanes(view, &c.constants, &t.gaps, b.n)
			continue
		}
		second := &b.numbers[c.Slots+c.Width]
		fillLanes(view.v, second)
		skipLanes(view, &c.constants, &t.gaps, b.n)
		*second = meanLanes(view.v)
	}
}

// store writes the first numbers of the rows as they are stored after a step, and empties the block.
func (b *Block) store(step uint64, numbers int) {
	for i := range b.columns {
		c, view := &b.of.columns[i], &b.columns[i]
		if b.timings[c.timetable].swapped(step) {
			exchange(flat(view.w), flat(view.average))
		}
	}
	kernel.Flush(flat(b.numbers[:b.of.width]), leastWeight)
	kernel.Flush(flat(b.numbers[b.of.width:numbers]), leastSlot)
	for i := range b.columns {
		if c := &b.of.columns[i]; c.Frozen {
			b.keepFrozen(c)
		}
	}
	storeLanes(&b.out, b.numbers[:numbers])
	b.n = 0
}

// keepFrozen undoes what has happened to a column in the rows that are marked.
func (b *Block) keepFrozen(c *rowColumn) {
	for i, row := range b.rows[:b.n] {
		if row[c.end()] == 0 {
			continue
		}
		for j := c.Weights; j < c.Weights+c.Width; j++ {
			b.numbers[j][i] = row[j]
		}
		for j := c.Slots; j < c.end(); j++ {
			b.numbers[j][i] = row[j]
		}
	}
}

// setUpdate computes what a step does to a column of each row.
func (b *Block) setUpdate(c *rowColumn, s Step) {
	f, u := b.timings[c.timetable].step(&c.factors, s), &b.update
	u.correct2, u.average, u.averageRest = f.correct2, f.average, f.averageRest
	for i, count := range b.count {
		moment := &f.ahead
		if count == 1 { // see looksAhead
			moment = &f.plain
		}
		u.rate[i], u.old[i], u.fresh[i] = f.rate*b.pace[i], moment.old, moment.fresh
	}
}

// nextSecond is spreadSecond for a column of each row.
func (b *Block) nextSecond(c *rowColumn, view *columnLanes) {
	f, second := &c.factors, &b.numbers[c.Slots+c.Width]
	squares := view.v
	copy(squares, view.g)
	kernel.Axpy(f.Coupled, flat(view.w), flat(squares))
	kernel.Mul(flat(squares), flat(squares), flat(squares))
	mean := meanLanes(squares)
	kernel.Scale(f.Beta2, second[:])
	kernel.Axpy(f.Rest2, mean[:], second[:])
	fillLanes(view.v, second)
}

func fillLanes(dst []perRow, with *perRow) {
	for j := range dst {
		dst[j] = *with
	}
}

func meanLanes(of []perRow) (mean perRow) {
	for j := range of {
		kernel.Add(mean[:], of[j][:])
	}
	kernel.Scale(1/float32(len(of)), mean[:])
	return mean
}
