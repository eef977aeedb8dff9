package request

import (
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
)

// Records are samples without labels, as Values has read them.
type Records struct {
	block.Batch
	// Shared is how many of the first fields are the context's, or missing everywhere.
	Shared int
	// Context says the same of every field, and behind them of every dense input. It may be empty.
	Context []bool
	// Lookups has every value of the context once, and all others; Index is the place there of
	// every occurrence. They are empty where no record has several values in a field.
	Lookups []shard.Key
	Index   []int32
	// Fault is set if Take has found lists of a sequence that do not match.
	Fault error
}

// Total is how many values n records have together, those of the context in each.
func (v *Values) Total(n int) (total int) {
	for i := range v.e.Schema.Fields {
		if c := &v.e.Cols[i]; c.Rows() == 1 {
			total += n * len(c.Keys)
		} else {
			total += max(n, len(c.Keys))
		}
	}
	if v.derived != nil {
		for i := range v.derived.Fields {
			if f := &v.derived.Fields[i]; f.From < 0 {
				total += n
			} else if f.Edges() > 1 {
				total += 2 * n
			}
		}
	}
	return total + n*v.e.Schema.DenseSize
}

// Take overwrites r with n records. A column with one record counts for all of them, and one
// without any is missing.
func (v *Values) Take(r *Records, n int) {
	v.takeAges()
	for _, f := range v.fixed {
		if c := &v.e.Cols[f.field]; c.Rows() == 0 {
			c.One(f.key, f.weight)
		}
	}
	for i := range v.e.Schema.Fields {
		f, c := &v.e.Schema.Fields[i], &v.e.Cols[i]
		if c.Rows() == 0 && f.Sequence {
			c.EndRow()
		} else if c.Rows() == 0 {
			c.One(f.Hash.Missing(), 1)
		}
	}
	r.Fault = v.align()
	fields := v.modelColumns(v.e.Cols[:len(v.e.Schema.Fields)], n)
	r.Reset()
	r.N, r.Fields = n, len(fields)
	for r.Shared < len(fields) && fields[r.Shared].Rows() == 1 {
		r.Shared++
	}
	for i := range fields {
		r.Context = append(r.Context, fields[i].Rows() == 1)
	}
	defer v.takeDense(r)
	if slices.ContainsFunc(fields, func(c encode.Column) bool { return len(c.Ends) > 0 }) {
		r.takeLists(fields, v.fields)
		return
	}
	block.Reset(&r.Batch, n, len(fields))
	block.Lengthen(&r.Batch)
	r.Labels = r.Labels[:0]
	for i := range fields {
		c, keys := &fields[i], r.Keys[min(i, len(r.Keys)):]
		step := 1
		if len(c.Keys) == 1 {
			step = 0
		}
		for row, at := 0, 0; at < len(keys); row, at = row+step, at+len(fields) {
			keys[at] = c.Keys[row]
		}
		if len(c.Weights) == 0 {
			continue
		}
		for row, at := 0, i; at < len(r.Weights); row, at = row+step, at+len(fields) {
			r.Weights[at] = c.Weights[row]
		}
	}
}

// takeLists is the end of Take where a column has several values in a row.
func (r *Records) takeLists(fields []encode.Column, described []job.Field) {
	r.Offsets = append(r.Offsets, 0)
	first := make([]int32, len(fields))
	for i := range fields {
		first[i] = int32(len(r.Lookups))
		r.Lookups = append(r.Lookups, fields[i].Keys...)
	}
	for row := range r.N {
		for i := range fields {
			c, at := &fields[i], row
			if c.Rows() == 1 {
				at = 0
			}
			lo, hi := c.Span(at)
			if at < row && described[i].Sequence != "" {
				hi = lo // the context's events are listed once
			}
			for o := lo; o < hi; o++ {
				r.Keys, r.Weights, r.Index = append(r.Keys, c.Keys[o]), append(r.Weights, c.Weight(o)), append(r.Index, first[i]+int32(o))
			}
			r.Offsets = append(r.Offsets, int32(len(r.Keys)))
		}
	}
}

// Append appends the samples of other records of the same job. Then they share no context.
func (r *Records) Append(other *Records) {
	values := int32(len(r.Keys))
	r.N, r.Fields, r.Shared = r.N+other.N, other.Fields, 0
	r.Keys, r.Weights = append(r.Keys, other.Keys...), append(r.Weights, other.Weights...)
	r.Dense, r.Context = append(r.Dense, other.Dense...), r.Context[:0]
	r.Lookups, r.Index = r.Lookups[:0], r.Index[:0]
	if len(r.Offsets) == 0 {
		r.Offsets = append(r.Offsets, 0)
	}
	for _, end := range other.Offsets[1:] {
		r.Offsets = append(r.Offsets, values+end)
	}
}

// Reset forgets all samples.
func (r *Records) Reset() {
	r.N, r.Shared, r.Context, r.Dense = 0, 0, r.Context[:0], r.Dense[:0]
	r.Labels, r.Samples, r.Groups = r.Labels[:0], r.Samples[:0], r.Groups[:0]
	r.Keys, r.Weights, r.Offsets, r.Lookups, r.Index = r.Keys[:0], r.Weights[:0], r.Offsets[:0], r.Lookups[:0], r.Index[:0]
}

// TakenNumber returns the number that a numeric field has in a record of the last Take. ok is false if it is missing. field counts
// only the fields that read a column.
func (v *Values) TakenNumber(field, record int) (number float32, ok bool) {
	c := &v.e.Cols[field]
	if len(c.Keys) == 0 {
		return 0, false
	}
	at := record % len(c.Keys) // the context has one value for all records
	return c.Weight(at), c.Keys[at] != v.e.Schema.Fields[field].Hash.Missing()
}

// TakenVector returns the numbers that a dense input has in a record of the last Take, or nil if its column was not sent.
func (v *Values) TakenVector(input, record int) []float32 {
	numbers := v.dense[input]
	if len(numbers) == 0 {
		return nil
	}
	size := v.e.Schema.Dense[input].Size
	return numbers[record*size%len(numbers):][:size]
}
