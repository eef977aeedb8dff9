package request

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/derive"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Raw is records before their crosses and bins are computed, so that the values of one can be put into another.
type Raw struct {
	batch   block.Batch
	schema  *schema.Schema
	derived *derive.Plan
	numbers derive.Numbers
	fixed   ScoringValues
}

// NewRaw returns the records of a batch as they were read from files. The other arguments are the steps that Finish applies.
func NewRaw(b block.Batch, s *schema.Schema, derived *derive.Plan, numbers derive.Numbers, fixed ScoringValues) *Raw {
	return &Raw{batch: b, schema: s, derived: derived, numbers: numbers, fixed: fixed}
}

// Raw returns the n records that Take has just taken.
func (v *Values) Raw(n int) *Raw {
	s := v.e.Schema
	b := block.Batch{N: n, Fields: len(s.Fields), Offsets: []int32{0}}
	for row := range n {
		for i := range s.Fields {
			c := &v.e.Cols[i]
			lo, hi := c.Span(min(row, c.Rows()-1)) // the context has one row for all
			for at := lo; at < hi; at++ {
				b.Keys = append(b.Keys, c.Keys[at])
				b.Weights = append(b.Weights, c.Weight(at))
			}
			b.Offsets = append(b.Offsets, int32(len(b.Keys)))
		}
		for i, values := range v.dense {
			if in := &s.Dense[i]; len(values) == 0 {
				b.Dense = v.appendVector(b.Dense, in, nil)
			} else {
				b.Dense = append(b.Dense, values[row*in.Size%len(values):][:in.Size]...)
			}
		}
	}
	return NewRaw(b, s, v.derived, v.numbers, v.fixed)
}

// Len returns the number of records.
func (r *Raw) Len() int { return r.batch.N }

// Largest returns how many values the largest record has.
func (r *Raw) Largest() (values int) {
	b := &r.batch
	for row := range b.N {
		values = max(values, int(b.Offsets[(row+1)*b.Fields]-b.Offsets[row*b.Fields]))
	}
	return values + r.schema.DenseSize
}

// Blank returns one record in which every value is missing.
func (r *Raw) Blank() *Raw {
	blank := *r
	b := block.Batch{N: 1, Fields: len(r.schema.Fields), Offsets: []int32{0}, Dense: slices.Repeat([]float32{float32(math.NaN())}, r.schema.DenseSize)}
	for i, f := range r.schema.Fields {
		b.Keys = append(b.Keys, f.Hash.Missing())
		b.Weights = append(b.Weights, 1)
		b.Offsets = append(b.Offsets, int32(i+1))
		if f.Sequence {
			b.Weights[i] = 0
		}
	}
	blank.batch = b
	return &blank
}

// Mixer makes records that have some columns of one record, and the others of another.
type Mixer struct {
	// Columns are those that the model reads. The first column of a sequence stands for all of them.
	Columns []string
	// ofField and ofDense have places in Columns. That of a field with a scoring value is 0.
	ofField, ofDense []int
}

// Mixer returns one for records of the same model.
func (r *Raw) Mixer() *Mixer {
	m := &Mixer{Columns: r.schema.InputColumns()}
	for i := range r.schema.Fields {
		m.ofField = append(m.ofField, max(0, slices.Index(m.Columns, r.schema.LeadColumn(i))))
	}
	for _, in := range r.schema.Dense {
		m.ofDense = append(m.ofDense, slices.Index(m.Columns, in.Column))
	}
	return m
}

// Append adds a record to dst, which has been Reset. It has the values of a row of r in the columns that are own, and
// otherwise those of a row of other.
func (m *Mixer) Append(dst *Records, r *Raw, row int, other *Raw, otherRow int, own []bool) {
	if dst.N == 0 {
		dst.Offsets = append(dst.Offsets[:0], 0)
	}
	dst.N, dst.Fields = dst.N+1, len(m.ofField)
	source := func(column int) (*block.Batch, int) {
		if own[column] {
			return &r.batch, row
		}
		return &other.batch, otherRow
	}
	for f, column := range m.ofField {
		from, at := source(column)
		dst.AppendFields(from, at, f, f+1)
	}
	for i, column := range m.ofDense {
		from, at := source(column)
		in := &r.schema.Dense[i]
		dst.Dense = append(dst.Dense, from.DenseOf(at, at+1)[in.At:][:in.Size]...)
	}
}

// Finish turns the records that a Mixer has appended into those that the model sees.
func (r *Raw) Finish(dst *Records) {
	r.fixed.Apply(&dst.Batch)
	r.derived.Apply(&dst.Batch)
	r.numbers.Apply(&dst.Batch)
}
