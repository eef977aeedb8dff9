package encode

import (
	"github.com/apache/arrow/go/v17/arrow/array"

	"fmt"
	"github.com/apache/arrow/go/v17/arrow"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// encodeDense fills e.dense. What is missing is NaN.
func (e *Encoder) encodeDense(rec arrow.Record) error {
	size := len(e.Labels) * e.Schema.DenseSize
	e.dense = slices.Grow(e.dense[:0], size)[:size]
	for i := range e.dense {
		e.dense[i] = missing
	}
	for i := range e.Schema.Dense {
		in, h := &e.Schema.Dense[i], e.helper(len(e.Schema.Tasks)+i)
		if err := h.readDense(in, rec.Column(1+in.Col), func(r int) []float32 { return e.dense[r*e.Schema.DenseSize+in.At:][:in.Size] }); err != nil {
			return fmt.Errorf("column %q: %w", in.Column, err)
		}
		e.Faults = append(e.Faults, h.Faults...)
	}
	return nil
}

// readDense writes the numbers of each row to their place.
func (e *Encoder) readDense(in *schema.Dense, a arrow.Array, place func(row int) []float32) error {
	if l, ok := a.(array.ListLike); ok && a.Len() > 0 {
		return e.readVectors(in, l, place)
	}
	if in.Size > 1 {
		for r := range a.Len() {
			for _, text := range ValueTexts(&in.Field, a, r) {
				e.TextVector(r, in, place(r), text)
			}
		}
		return nil
	}
	err := e.EncodeField(0, &in.Field, a)
	for r := 0; r < a.Len() && err == nil; r++ {
		place(r)[0] = e.numberAt(&in.Field, r)
	}
	return err
}

func (e *Encoder) readVectors(in *schema.Dense, l array.ListLike, place func(row int) []float32) error {
	first, _ := l.ValueOffsets(0)
	_, last := l.ValueOffsets(l.Len() - 1)
	elements := array.NewSlice(l.ListValues(), first, last)
	if err := e.EncodeField(0, &in.Field, elements); err != nil {
		return err
	}
	for k := range e.Faults {
		e.Faults[k].Row = rowOf(l, int64(e.Faults[k].Row)+first)
	}
	for r := range l.Len() {
		lo, hi := l.ValueOffsets(r)
		absent := l.IsNull(r) || hi-lo == 1 && e.Cols[0].Keys[lo-first] == in.Hash.Missing() // as JSON Lines have it
		if !absent && e.VectorFits(r, in, int(hi-lo)) {
			to := place(r)
			for i := range to {
				to[i] = e.numberAt(&in.Field, int(lo-first)+i)
			}
		}
	}
	return nil
}

// VectorFits reports whether a row has as many numbers as a dense input. None at all is no fault: the vector is missing.
func (e *Encoder) VectorFits(row int, in *schema.Dense, numbers int) bool {
	if numbers != 0 && numbers != in.Size {
		e.Fault(row, 1+in.Col, "dense input %q has the size %d, and this is a vector of %d", in.Name, in.Size, numbers)
	}
	return numbers == in.Size
}

// TextVector reads a vector such as "[0.5, 1]", "0.5 1" or "0.5|1". It leaves dst as it is if there is none.
func (e *Encoder) TextVector(row int, in *schema.Dense, dst []float32, text string) {
	numbers, absent := 0, false
	for _, item := range spelling.ParseVector(text).Items {
		if numbers < len(dst) {
			dst[numbers] = e.DenseNumber(row, in, e.TextNumber(row, &in.Field, cells.UnsafeBytes(item.Text)))
		}
		numbers, absent = numbers+1, numbers == 0 && dst[0] != dst[0] // such as NULL
	}
	if !absent {
		e.VectorFits(row, in, numbers)
	}
}

// DenseNumber returns what a block keeps of a number of a dense input.
func (e *Encoder) DenseNumber(row int, in *schema.Dense, v float64) float32 {
	if key, x := e.Number(row, &in.Field, v); key != in.Hash.Missing() && !e.Schema.Normal.Absent(v) {
		return x
	}
	return missing
}
