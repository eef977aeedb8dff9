package kernel

import "runtime"

// Indexed are some rows of a matrix: row i begins at Values[Index[i]*Stride].
type Indexed struct {
	Values []float32
	Stride int
	Index  []int32
}

// AddRows adds the first width elements of every row of src to those of the row of dst with the same number, in ascending
// order. Rows of dst may be there several times.
func AddRows(dst, src Indexed, width int) {
	check("AddRows", len(dst.Index), len(src.Index))
	if SIMD() && width > 1 && (width%half == 0 || runtime.GOARCH == "amd64") && len(dst.Index) > 0 {
		checkIndex(dst.Index, len(dst.Values), dst.Stride, width)
		checkIndex(src.Index, len(src.Values), src.Stride, width)
		addRowsVector(&dst.Values[0], dst.Stride, &dst.Index[0], &src.Values[0], src.Stride, &src.Index[0], len(dst.Index), width)
		return
	}
	if width == 1 {
		for i, r := range dst.Index {
			to := &dst.Values[int(r)*dst.Stride]
			*to = Canonical(*to + src.Values[int(src.Index[i])*src.Stride])
		}
		return
	}
	for i, r := range dst.Index {
		row := dst.Values[int(r)*dst.Stride:][:width]
		for j, v := range src.Values[int(src.Index[i])*src.Stride:][:width] {
			row[j] = Canonical(row[j] + v)
		}
	}
}

// AxpyRows is AddRows with every row of src multiplied by its weight.
func AxpyRows(dst, src Indexed, width int, weights []float32) {
	check("AxpyRows", len(dst.Index), len(weights))
	check("AxpyRows", len(src.Index), len(weights))
	switch {
	case width == 1:
		for i, w := range weights {
			to := &dst.Values[int(dst.Index[i])*dst.Stride]
			*to = Canonical(*to + float32(w*src.Values[int(src.Index[i])*src.Stride]))
		}
	case runtime.GOARCH == "amd64" && SIMD() && width > 0 && len(weights) > 0:
		checkIndex(dst.Index, len(dst.Values), dst.Stride, width)
		checkIndex(src.Index, len(src.Values), src.Stride, width)
		axpyRowsVector(&dst.Values[0], dst.Stride, &dst.Index[0], &src.Values[0], src.Stride, &src.Index[0], len(weights), width, &weights[0])
	default:
		for i, w := range weights {
			Axpy(w, src.Values[int(src.Index[i])*src.Stride:][:width], dst.Values[int(dst.Index[i])*dst.Stride:][:width])
		}
	}
}

// half is what the widths of addRowsVector are multiples of.
const half = vector / 2
