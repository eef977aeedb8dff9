package embedding

import (
	"slices"
	"sync"

	"github.com/fathom-train/fathom/compute/layer"
	"github.com/fathom-train/fathom/compute/model"
)

// Whole reports whether every occurrence reads at most one row, and all rows have the model's columns. That is so with one
// table for all fields, and with one for each as long as no budget has narrowed it. The rows of all tables can then stand
// in one buffer, from which the kernels of a single table gather them.
func (p *Plan) Whole() bool {
	for i := range p.Tables {
		if !slices.Equal(p.Tables[i].Columns, p.Columns) {
			return false
		}
	}
	for _, parts := range p.Fields {
		if len(parts) > 1 || len(parts) == 1 && (len(parts[0].Dims) > 0 || parts[0].Factor || !fills(parts[0].Pieces, p.Columns)) {
			return false
		}
	}
	return len(p.Tables) > 0
}

// fills reports whether the pieces are the columns, side by side.
func fills(pieces []Piece, columns []model.Column) bool {
	off := 0
	for c, piece := range pieces {
		if piece != (Piece{Off: off, Width: columns[c].Width}) {
			return false
		}
		off += piece.Width
	}
	return len(pieces) == len(columns)
}

// joined is the rows of all tables of a plan that is whole. Row 0 is for the fields that read none.
type joined struct {
	rows []float32
	// first is the first row of each table.
	first []int32
	// index has the row of every occurrence. byTable has them table by table, and then zeros.
	index, byTable []int32
	// tables has that of each field, or the one after the last. next is each table's place in byTable.
	tables, next []int
}

var joinedPool = sync.Pool{New: func() any { return new(joined) }}

// joinedEntries is how many entries of the samples have all their columns moved before the next ones, so that the rows they
// share are still in the cache.
const joinedEntries = 256

// moveJoined is move for a plan that is whole.
func (p *Plan) moveJoined(columns [][]float32, s Samples, tables []TableRows, back bool) {
	if len(p.Tables) == 1 && !slices.ContainsFunc(p.Fields, func(parts []Part) bool { return len(parts) == 0 }) {
		rows := tables[0].Values
		if back {
			rows = tables[0].Grads
		}
		p.moveWhole(columns, s, rows, tables[0].Index, back)
		return
	}
	j := joinedPool.Get().(*joined)
	defer joinedPool.Put(j)
	j.fill(p, s, tables, back)
	p.moveWhole(columns, s, j.rows, j.index, back)
	for i := 0; back && i < len(p.Tables); i++ {
		copy(tables[i].Grads, j.rows[int(j.first[i])*p.Tables[0].Width:])
	}
}

// moveWhole is moveJoined for rows in one buffer.
func (p *Plan) moveWhole(columns [][]float32, s Samples, rows []float32, index []int32, back bool) {
	stride := p.Tables[0].Width
	fields := len(p.Fields)
	samples := max(1, joinedEntries/fields)
	for lo := 0; lo < s.N; lo += samples {
		hi := min(lo+samples, s.N)
		offsets, off := s.Offsets[lo*fields:hi*fields+1], stride
		for c, column := range slices.Backward(p.Columns) { // the wide one first, whose kernel fetches the rows ahead
			off -= column.Width
			values := columns[c][lo*fields*column.Width : hi*fields*column.Width]
			if back {
				layer.Scatter(rows, stride, off, values, hi-lo, fields, column.Width, index, offsets, s.Weights)
			} else {
				layer.Gather(values, hi-lo, fields, column.Width, rows, stride, off, index, offsets, s.Weights)
			}
		}
	}
}

// fill takes the rows of the tables, or with back their gradients.
func (j *joined) fill(p *Plan, s Samples, tables []TableRows, back bool) {
	stride := p.Tables[0].Width
	j.rows = append(j.rows[:0], make([]float32, stride)...)
	j.first = j.first[:0]
	for i := range p.Tables {
		j.first = append(j.first, int32(len(j.rows)/stride))
		if back {
			j.rows = append(j.rows, tables[i].Grads...)
		} else {
			j.rows = append(j.rows, tables[i].Values...)
		}
	}
	j.setIndex(p, s, tables)
}

// shortEntry is how many occurrences of an entry are copied at once, whatever their number. Numeric fields have one to
// three by chance, so a loop over them would often be mispredicted. What is copied too much is overwritten by the next entry.
const shortEntry = 4

// setIndex merges the tables' indexes in the order of the occurrences.
func (j *joined) setIndex(p *Plan, s Samples, tables []TableRows) {
	end := int(s.Offsets[s.N*len(p.Fields)])
	j.byTable, j.next, j.tables = j.byTable[:0], j.next[:0], j.tables[:0]
	for t := range p.Tables {
		from, first := len(j.byTable), j.first[t]
		j.next = append(j.next, from)
		j.byTable = append(j.byTable, tables[t].Index...)
		for o := range j.byTable[from:] {
			j.byTable[from+o] += first
		}
	}
	j.next = append(j.next, len(j.byTable))
	zeros := shortEntry
	for _, parts := range p.Fields {
		if len(parts) > 0 {
			j.tables = append(j.tables, parts[0].Table)
		} else {
			j.tables, zeros = append(j.tables, len(p.Tables)), end+shortEntry
		}
	}
	j.byTable = append(j.byTable, make([]int32, zeros)...)
	j.index = slices.Grow(j.index[:0], end+shortEntry)[:end+shortEntry]
	index, byTable, next := j.index, j.byTable, j.next
	for i := range s.N {
		offsets := s.Offsets[i*len(p.Fields):][:len(j.tables)+1]
		for f, t := range j.tables {
			at, n, from := int(offsets[f]), int(offsets[f+1]-offsets[f]), next[t]
			*(*[shortEntry]int32)(index[at:]) = [shortEntry]int32(byTable[from:])
			if n > shortEntry {
				copy(index[at:at+n], byTable[from:])
			}
			next[t] = from + n
		}
	}
	j.index = index[:end]
}
