package network

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
)

// This example has two samples with the fields user and tags, and rows of a first-order weight and 20 dimensions.
//
//	samples   user=u1 tags=a,b | user=u2 tags=b
//	numbers   u1=0  u2=1  a=2  b=3           each different value of the lane, by table and key (index.go)
//	words     1  5  6 | 3  7                 twice the number, plus 1 where a field begins
//	lines     u1=0  u2=1  a=2  b=3           the rows that these values read; they differ if a value has none of its own
//	strips    weight and dimensions 0 to 15  what one pass of a kernel moves of every line
//	          dimensions 16 to 19
//	span      both samples, or one at a time consecutive samples that go through the model together
//
// A line is thus a copy of a row, and not a cache line of the processor, although one of its strips is as large as that.

// lines has the rows of an indexed slot, from all tables, as the kernels take them.
type lines struct {
	slot    *Slot
	columns []model.Column
	// strips cut a row into what one pass of a kernel moves. The default rows need a single one.
	strips []strip
	fields *fieldTables
	// rows is the number of lines with a row. Each field has a line of zeros behind them, for the case that it has no rows.
	rows int
	// words are those of the slot's index, with lines in place of values. renumbered is memory for them.
	words, renumbered []uint32
	// unused takes the scalars of strips that have none.
	unused []float32
	// ofEvents has the line of each event, and counting has the numbers from 0 on.
	ofEvents, counting []int32
}

// strip is up to kernel.Line numbers of a column, and perhaps a column of one number.
type strip struct {
	column, inColumn, inRow int
	scalar, scalarInRow     int // the column is -1 if there is none
	values, grads           kernel.Lines
}

func newLines(columns []model.Column, plan *embedding.Plan) *lines {
	l := &lines{columns: columns, fields: newFieldTables(plan)}
	scalar := -1
	if slices.ContainsFunc(columns, func(c model.Column) bool { return c.Width > 1 }) {
		scalar = slices.IndexFunc(columns, func(c model.Column) bool { return c.Width == 1 })
	}
	inRow, scalarInRow := 0, 0
	for c, column := range columns {
		if c == scalar {
			scalarInRow = inRow
		}
		for at := 0; c != scalar && at < column.Width; at += kernel.Line {
			empty := kernel.Lines{Width: min(kernel.Line, column.Width-at)}
			l.strips = append(l.strips, strip{column: c, inColumn: at, inRow: inRow + at, scalar: -1, values: empty, grads: empty})
		}
		inRow += column.Width
	}
	l.strips[0].scalar, l.strips[0].scalarInRow = scalar, scalarInRow
	slices.Reverse(l.strips) // a column's last strip may write beyond its end, where the first one belongs
	return l
}

// load takes the rows that a slot's samples read.
func (l *lines) load(s *Slot) {
	l.slot = s
	l.words = s.index.words
	if !s.index.direct {
		l.renumbered = Grow(l.renumbered, len(l.words))
		l.words = l.renumbered
	}
	l.unused = Grow(l.unused, s.Data.N*s.Data.Fields)
	l.rows = 0
	for i := range s.tables {
		l.rows += len(s.tables[i].unique.Keys)
	}
	for i := range l.strips {
		zeroLines(&l.strips[i].values, l.rows, l.rows+s.Data.Fields)
	}
	parallel.Divide(l.parts(l.rows), l.rows, l, (*lines).loadRows)
}

// eachTable calls f for the rows [from, to) of each table that are among the lines [lo, hi), with the first of their lines.
func (l *lines) eachTable(lo, hi int, f func(r *tableRows, from, to, line int)) {
	first := 0
	for i := range l.slot.tables {
		r := &l.slot.tables[i]
		if from, to := max(0, lo-first), min(len(r.unique.Keys), hi-first); from < to {
			f(r, from, to, first+from)
		}
		first += len(r.unique.Keys)
	}
}

func (l *lines) loadRows(lo, hi int) {
	l.eachTable(lo, hi, func(r *tableRows, from, to, line int) {
		for i := range l.strips {
			st := &l.strips[i]
			st.values.Load(line, st.in(r.values[from*r.width:to*r.width], r.width))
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

// clearGradients comes before the first scatter.
func (l *lines) clearGradients() {
	for i := range l.strips {
		zeroLines(&l.strips[i].grads, 0, len(l.strips[i].values.Scalars))
	}
}

// store sets the gradients of the rows that load has taken.
func (l *lines) store() {
	for i := range l.slot.tables {
		r := &l.slot.tables[i]
		r.grads = Grow(r.grads, len(r.values))
	}
	parallel.Divide(l.parts(l.rows), l.rows, l, (*lines).storeRows)
}

func (l *lines) storeRows(lo, hi int) {
	l.eachTable(lo, hi, func(r *tableRows, from, to, line int) {
		for i := range l.strips {
			st := &l.strips[i]
			st.grads.Store(line, st.in(r.grads[from*r.width:to*r.width], r.width))
		}
	})
}

// zeroLines makes room for n lines, and clears those from the first on.
func zeroLines(l *kernel.Lines, first, n int) {
	l.Vectors = Grow(l.Vectors, n*kernel.Line)
	l.Scalars = Grow(l.Scalars, n)
	clear(l.Vectors[first*kernel.Line:])
	clear(l.Scalars[first:])
}

// parts returns how many threads should move so many rows.
func (l *lines) parts(rows int) int { return parallel.Parts(rows * len(l.strips) * kernel.Line) }

// span is n samples of the slot from the first on, with their part of the model's input or of its gradient.
type span struct {
	*lines
	input    [][]float32
	first, n int
}

// sums is a strip of the entries [lo, hi) of the input. An entry is a field of a sample.
func (p *span) sums(st *strip, lo, hi int) kernel.Sums {
	scalars := p.unused[p.first*p.slot.Data.Fields:] // each thread has its own part
	if st.scalar >= 0 {
		scalars = p.input[st.scalar]
	}
	width := p.columns[st.column].Width
	return kernel.Sums{Vectors: p.input[st.column][lo*width+st.inColumn : hi*width], Scalars: scalars[lo:hi], Stride: width}
}

func (l *lines) occurrences(from, to int32) kernel.Marked {
	return kernel.Marked{Words: l.words[from:to], Weights: l.slot.Data.Weights[from:to]}
}

// gather sets the input. Threads take some samples each.
func (p span) gather(threads int) { parallel.Divide(threads, p.n, p, span.gatherSamples) }

func (p span) gatherSamples(lo, hi int) {
	x := &p.slot.index
	fields := p.slot.Data.Fields
	from, to := x.starts[p.first+lo], x.starts[p.first+hi]
	if !x.direct {
		renumber(p.words[from:to], x.words[from:to], x.lines)
	}
	for i := range p.strips {
		st := &p.strips[i]
		st.values.Sum(p.sums(st, lo*fields, hi*fields), p.occurrences(from, to))
	}
}

// renumber copies words, and replaces their numbers.
func renumber(dst, words, numbers []uint32) {
	dst = dst[:len(words)]
	for o, w := range words {
		dst[o] = numbers[w>>1]<<1 | w&1
	}
}

// threadFields is the least number of fields that pays for a call of the kernel.
const threadFields = 4

// scatter is the backward pass of gather. Threads take some fields each, so a row's gradients are added in the order of
// the samples all the same.
func (p span) scatter(threads int) {
	threads = min(threads, p.slot.Data.Fields/threadFields)
	if threads <= 1 || p.slot.index.shared {
		p.scatterFields(0, p.slot.Data.Fields)
		return
	}
	p.slot.offsets() // before the threads ask
	parallel.Divide(threads, p.slot.Data.Fields, p, span.scatterFields)
}

func (p span) scatterFields(lo, hi int) {
	fields := p.slot.Data.Fields
	if hi-lo == fields {
		p.spread(0, p.slot.index.starts[p.first], p.slot.index.starts[p.first+p.n])
		return
	}
	offsets := p.slot.offsets()[p.first*fields:]
	for i := range p.n {
		p.spread(i*fields+lo, offsets[i*fields+lo], offsets[i*fields+hi])
	}
}

// spread scatters the occurrences [from, to), which begin with an entry.
func (p *span) spread(entry int, from, to int32) {
	for i := range p.strips {
		st := &p.strips[i]
		st.grads.Spread(p.sums(st, entry, p.n*p.slot.Data.Fields), p.occurrences(from, to))
	}
}
