package network

import (
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/compute/parallel"
)

// This example has two samples with the fields user and tags, and rows of a first-order weight and 20 dimensions.
//
//	samples   user=u1 tags=a,b | user=u2 tags=b
//	numbers   u1=0  u2=1  a=2  b=3           each different value of the group, by table and key (index.go)
//	words     1  5  6 | 3  7                 twice the number, plus 1 where a field begins
//	lines     u1=0  u2=1  a=2  b=3           the rows that these values read; they differ if a value has none of its own
//	strips    weight and dimensions 0 to 15  what one pass of a kernel moves of every line
//	          dimensions 16 to 19
//	span      both samples, or one at a time consecutive samples that go through the model together
//
// A line is thus a copy of a row, and not a cache line of the processor, although one of its strips is as large as that.

// lines moves the rows of an indexed slot between its lines and the model, on behalf of one thread.
type lines struct {
	slot    *Slot
	columns []model.Column
	// strips cut a row into what one pass of a kernel moves. The default rows need a single one.
	strips []strip
	fields *fieldTables
	// words are those of the slot's index, with lines in place of values. renumbered is memory for them.
	words, renumbered []uint32
	// unused takes the scalars of strips that have none.
	unused []float32
	// ofEvents has the line of each event, and counting has the numbers from 0 on.
	ofEvents, counting []int32
}

// strip is up to kernel.Line numbers of a column, and perhaps a column of one number.
type strip struct {
	column, inColumn, inRow, width int
	scalar, scalarInRow            int // the column is -1 if there is none
	// values are the lines of the current slot's group, and grads the slot's own gradients of them.
	values, grads kernel.Lines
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
			l.strips = append(l.strips, strip{column: c, inColumn: at, inRow: inRow + at, width: min(kernel.Line, column.Width-at), scalar: -1})
		}
		inRow += column.Width
	}
	l.strips[0].scalar, l.strips[0].scalarInRow = scalar, scalarInRow
	slices.Reverse(l.strips) // a column's last strip may write beyond its end, where the first one belongs
	return l
}

// load turns to a slot, whose group has its lines.
func (l *lines) load(s *Slot) {
	l.slot = s
	l.words = s.index.words
	if !s.index.direct {
		l.renumbered = Grow(l.renumbered, len(l.words))
		l.words = l.renumbered
	}
	l.unused = Grow(l.unused, s.Data.N*s.Data.Fields)
	for i := range l.strips {
		l.strips[i].values = s.first.lines[i]
	}
}

// gradientLines has the memory for Slot.dLines, which only the lanes that are being computed need.
var gradientLines = sync.Pool{New: func() any { return new([]kernel.Lines) }}

// clearGradients comes before the first scatter.
func (l *lines) clearGradients() {
	s := l.slot
	if s.dLines == nil {
		s.dLines = gradientLines.Get().(*[]kernel.Lines)
	}
	*s.dLines = Grow(*s.dLines, len(l.strips))
	for i := range l.strips {
		st, grads := &l.strips[i], &(*s.dLines)[i]
		st.zeroLines(grads, 0, len(st.values.Scalars))
		st.grads = *grads
	}
}

// zeroLines makes room for n lines of the strip, and clears those from the first on.
func (st *strip) zeroLines(l *kernel.Lines, first, n int) {
	l.Width = st.width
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
func renumber[N int32 | uint32](dst, words []uint32, numbers []N) {
	dst = dst[:len(words)]
	for o, w := range words {
		dst[o] = uint32(numbers[w>>1])<<1 | w&1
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
