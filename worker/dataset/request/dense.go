package request

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// addDense adds a record to the dense inputs that read a column. items is its list, or its one value.
func (v *Values) addDense(column int, items ...Value) {
	for i := range v.dense {
		in := &v.e.Schema.Dense[i]
		if in.Col != column {
			continue
		}
		if len(v.dense[i])+in.Size > denseValuesMax {
			v.e.Fault(0, 1+in.Col, "a request has at most %d numbers of a dense input: send fewer records", denseValuesMax)
			return
		}
		v.dense[i] = v.appendVector(v.dense[i], in, items)
	}
}

// denseValuesMax keeps a small request whose records all lack a long vector from taking much memory.
const denseValuesMax = 1 << 23

func (v *Values) appendVector(dst []float32, in *schema.Dense, items []Value) []float32 {
	for range in.Size {
		dst = append(dst, float32(math.NaN()))
	}
	switch to := dst[len(dst)-in.Size:]; {
	case len(items) == 1 && items[0].kind == valueMissing:
	case len(items) == 1 && items[0].kind == valueText && in.Size > 1:
		v.e.TextVector(0, in, to, cells.UnsafeString(items[0].text))
	case v.e.VectorFits(0, in, len(items)):
		for k, x := range items {
			to[k] = v.e.DenseNumber(0, in, v.number(&in.Field, x))
		}
	}
	return dst
}

// DenseSize returns the size of the dense input that reads a column, or the length of its vectors, or 0.
func (v *Values) DenseSize(column int) int {
	if f := v.unpacker(column); f != nil {
		return f.Size
	}
	for i := range v.dense {
		if in := &v.e.Schema.Dense[i]; in.Col == column {
			return in.Size
		}
	}
	return 0
}

// takeDense is the part of Take for the dense inputs.
func (v *Values) takeDense(r *Records) {
	width := v.e.Schema.DenseSize
	r.Dense = slices.Grow(r.Dense[:0], r.N*width)[:r.N*width]
	for i, values := range v.dense {
		in := &v.e.Schema.Dense[i]
		if len(values) == 0 {
			values = v.appendVector(values, in, nil)
		}
		r.Context = append(r.Context, len(values) == in.Size)
		for row := range r.N {
			copy(r.Dense[row*width+in.At:][:in.Size], values[row*in.Size%len(values):])
		}
	}
	v.numbers.Apply(&r.Batch)
}
