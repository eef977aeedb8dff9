package trainer

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
)

// This example has two samples with the fields user and tags, and rows of a first-order weight and 20 dimensions.
//
//	samples   user=u1 tags=a,b | user=u2 tags=b
//	numbers   u1=0  a=1  b=2  u2=3           each different value of the lane, as it is met (index.go)
//	words     1  3  4 | 7  5                 twice the number, plus 1 where a field begins
//	lines     u1=0  u2=1  a=2  b=3           the rows that these values read, field by field
//	words     1  5  6 | 3  7                 the same with lines in place of numbers, for the kernels
//	strips    weight and dimensions 0 to 15  what one pass of a kernel moves of every line
//	          dimensions 16 to 19
//	span      both samples, or one at a time consecutive samples that go through the model together
//
// A line is thus a copy of a row, and not a cache line of the processor, although one of its strips is as large as that.

// lines has the rows of an indexed slot, from all tables, as the kernels take them.
type lines struct {
	slot    *slot
	columns []model.Column
	// strips cut a row into what one pass of a kernel moves. The default rows need a single one.
	strips []strip
	// sources say which row each line is. They go field by field, so that threads write to different memory.
	sources []rowPlace
	// shared says that several fields read the same line.
	shared bool
	// words are those of the slot's index, with lines in place of values.
	words   []uint32
	ofValue []uint32
	ofRow   [][]uint32 // by table; the line plus 1
	// unused takes the scalars of strips that have none.
	unused []float32
}

// rowPlace is where a row begins in a slot's tables. The table is -1 for the zeros of a field without rows.
type rowPlace struct{ table, at int }

// strip is up to kernel.Line numbers of a column, and perhaps a column of one number.
type strip struct {
	column, inColumn, inRow int
	scalar, scalarInRow     int // the column is -1 if there is none
	values, grads           kernel.Lines
}

func newLines(columns []model.Column) *lines {
	l := &lines{columns: columns}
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
func (l *lines) load(s *slot, p *embedding.Plan) {
	l.slot = s
	l.number(s, p)
	l.words = grow(l.words, len(s.index.words))
	l.unused = grow(l.unused, s.data.N*s.data.Fields)
	for i := range l.strips {
		zeroLines(&l.strips[i].values, len(l.sources))
		zeroLines(&l.strips[i].grads, len(l.sources))
	}
	gemm.Divide(l.parts(len(l.sources)), len(l.sources), l, (*lines).loadRows)
}

func (l *lines) loadRows(lo, hi int) {
	for line := lo; line < hi; line++ {
		from := l.sources[line]
		for i := 0; from.table >= 0 && i < len(l.strips); i++ {
			st := &l.strips[i]
			row := l.slot.tables[from.table].values[from.at:]
			copy(st.values.Vectors[line*kernel.Line:], row[st.inRow:][:st.values.Width])
			if st.scalar >= 0 {
				st.values.Scalars[line] = row[st.scalarInRow]
			}
		}
	}
}

// store sets the gradients of the rows that load has taken.
func (l *lines) store() {
	gemm.Divide(l.parts(len(l.sources)), len(l.sources), l, (*lines).storeRows)
}

func (l *lines) storeRows(lo, hi int) {
	for line := lo; line < hi; line++ {
		to := l.sources[line]
		for i := 0; to.table >= 0 && i < len(l.strips); i++ {
			st := &l.strips[i]
			row := l.slot.tables[to.table].grads[to.at:]
			copy(row[st.inRow:][:st.grads.Width], st.grads.Vectors[line*kernel.Line:])
			if st.scalar >= 0 {
				row[st.scalarInRow] = st.grads.Scalars[line]
			}
		}
	}
}

func zeroLines(l *kernel.Lines, n int) {
	l.Vectors = grow(l.Vectors, n*kernel.Line)
	l.Scalars = grow(l.Scalars, n)
	clear(l.Vectors)
	clear(l.Scalars)
}

// parts returns how many threads should move so many rows.
func (l *lines) parts(rows int) int { return gemm.Parts(rows * len(l.strips) * kernel.Line) }

// number gives each value the line of its row.
func (l *lines) number(s *slot, p *embedding.Plan) {
	l.sources = l.sources[:0]
	l.shared = false
	l.ofValue = grow(l.ofValue, len(s.index.values))
	l.ofRow = grow(l.ofRow, len(s.tables))
	for i := range s.tables {
		l.ofRow[i] = grow(l.ofRow[i], len(s.tables[i].unique.Keys))
		clear(l.ofRow[i])
	}
	for f, values := range s.index.byField {
		first := uint32(len(l.sources))
		if len(p.Fields[f]) == 0 {
			l.sources = append(l.sources, rowPlace{table: -1})
			for _, v := range values {
				l.ofValue[v] = first
			}
			continue
		}
		table := p.Fields[f][0].Table
		ofRow := l.ofRow[table]
		for _, v := range values {
			row := s.index.rows[v]
			if ofRow[row] == 0 {
				l.sources = append(l.sources, rowPlace{table, int(row) * s.tables[table].width})
				ofRow[row] = uint32(len(l.sources))
			}
			l.ofValue[v] = ofRow[row] - 1
			l.shared = l.shared || l.ofValue[v] < first
		}
	}
}

// span is n samples of the slot from the first on, with their part of the model's input or of its gradient.
type span struct {
	*lines
	input    [][]float32
	first, n int
}

// sums is a strip of the entries [lo, hi) of the input. An entry is a field of a sample.
func (p *span) sums(st *strip, lo, hi int) kernel.Sums {
	scalars := p.unused
	if st.scalar >= 0 {
		scalars = p.input[st.scalar]
	}
	width := p.columns[st.column].Width
	return kernel.Sums{Vectors: p.input[st.column][lo*width+st.inColumn : hi*width], Scalars: scalars[lo:hi], Stride: width}
}

func (l *lines) occurrences(from, to int32) kernel.Marked {
	return kernel.Marked{Words: l.words[from:to], Weights: l.slot.data.Weights[from:to]}
}

// gather sets the input. Threads take some samples each.
func (p span) gather(threads int) { gemm.Divide(threads, p.n, p, span.gatherSamples) }

func (p span) gatherSamples(lo, hi int) {
	x := &p.slot.index
	fields := p.slot.data.Fields
	from, to := x.starts[p.first+lo], x.starts[p.first+hi]
	renumber(p.words[from:to], x.words[from:to], p.ofValue)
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
	threads = min(threads, p.slot.data.Fields/threadFields)
	if threads <= 1 || p.shared {
		p.spread(0, p.slot.index.starts[p.first], p.slot.index.starts[p.first+p.n])
		return
	}
	p.slot.offsets() // before the threads ask
	gemm.Divide(threads, p.slot.data.Fields, p, span.scatterFields)
}

func (p span) scatterFields(lo, hi int) {
	fields := p.slot.data.Fields
	offsets := p.slot.offsets()[p.first*fields:]
	for i := range p.n {
		p.spread(i*fields+lo, offsets[i*fields+lo], offsets[i*fields+hi])
	}
}

// spread scatters the occurrences [from, to), which begin with an entry.
func (p *span) spread(entry int, from, to int32) {
	for i := range p.strips {
		st := &p.strips[i]
		st.grads.Spread(p.sums(st, entry, p.n*p.slot.data.Fields), p.occurrences(from, to))
	}
}
