package parquet

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
)

// values are decoded values of one physical type, in the layout of Arrow.
type values struct {
	// width is the bytes of a value in fixed; 0 for byte arrays, which are the parts
	// of data between offsets.
	width   int
	fixed   []byte
	data    []byte
	offsets []int32
	// batch says that they are the rows of a read, and not those of a page.
	batch bool
}

func (v *values) reset(width int) {
	v.width = width
	v.fixed, v.data, v.offsets = v.fixed[:0], v.data[:0], append(v.offsets[:0], 0)
}

// grow appends n values of any content and returns the memory of fixed ones.
func (v *values) grow(n int) []byte {
	base := len(v.fixed)
	v.fixed = slices.Grow(v.fixed, n*v.width)[:base+n*v.width]
	return v.fixed[base:]
}

// zeros appends n zeros or empty texts.
func (v *values) zeros(n int) {
	if v.width > 0 {
		clear(v.grow(n))
		return
	}
	for range n {
		v.offsets = append(v.offsets, int32(len(v.data)))
	}
}

// bytes appends a byte array.
func (v *values) bytes(b []byte) error {
	if v.batch && len(v.data)+len(b) > arrowipc.BatchBytesMax {
		return arrowipc.ErrBatch
	}
	if len(v.data)+len(b) > math.MaxInt32 {
		return fmt.Errorf("%d rows have more than %d bytes of text", len(v.offsets), math.MaxInt32)
	}
	v.data = append(v.data, b...)
	v.offsets = append(v.offsets, int32(len(v.data)))
	return nil
}

// gather appends the values of from at the indices.
func (v *values) gather(from *values, index []int32) error {
	if v.width == 0 {
		for _, i := range index {
			if err := v.bytes(from.data[from.offsets[i]:from.offsets[i+1]]); err != nil {
				return err
			}
		}
		return nil
	}
	dst := v.grow(len(index))
	switch v.width {
	case 4:
		gatherFixed[uint32](dst, from.fixed, index)
	case 8:
		gatherFixed[uint64](dst, from.fixed, index)
	default:
		for k, i := range index {
			copy(dst[k*v.width:], from.fixed[int(i)*v.width:][:v.width])
		}
	}
	return nil
}

func gatherFixed[T uint32 | uint64](dst, src []byte, index []int32) {
	d, s := arrow.GetData[T](dst), arrow.GetData[T](src)
	for k, i := range index {
		d[k] = s[i]
	}
}

// spread moves the last stored values apart: present says which of the last
// len(present) places have one. The others keep any content, byte arrays none.
func (v *values) spread(present []uint8, stored int) {
	n := len(present)
	if v.width == 0 {
		first := len(v.offsets) - stored
		last := first - 1 + stored
		v.offsets = slices.Grow(v.offsets, n-stored)[:first+n]
		for i := n - 1; i >= 0; i-- {
			v.offsets[first+i] = v.offsets[last]
			last -= int(present[i])
		}
		return
	}
	first := len(v.fixed) - stored*v.width
	v.grow(n - stored)
	part := v.fixed[first:]
	switch v.width {
	case 4:
		spread(arrow.GetData[uint32](part), present, stored)
	case 8:
		spread(arrow.GetData[uint64](part), present, stored)
	case 1:
		spread(part, present, stored)
	default:
		from := stored - 1
		for i := n - 1; i >= 0; i-- {
			if present[i] != 0 {
				copy(part[i*v.width:][:v.width], part[from*v.width:][:v.width])
				from--
			}
		}
	}
}

func spread[T uint8 | uint32 | uint64 | int32](v []T, present []uint8, stored int) {
	from := stored - 1
	for i := len(present) - 1; i > from && from >= 0; i-- {
		v[i] = v[from] // without a branch: nulls come at random
		from -= int(present[i])
	}
}

// prefixed appends n byte arrays that have their lengths before them, and returns the
// rest of src.
func (v *values) prefixed(src []byte, n int) ([]byte, error) {
	for range n {
		size, ok := prefix(src)
		if !ok {
			return nil, errShort
		}
		if err := v.bytes(src[4 : 4+size]); err != nil {
			return nil, err
		}
		src = src[4+size:]
	}
	return src, nil
}

// prefix returns the length of the byte array at the start of src.
func prefix(src []byte) (int, bool) {
	if len(src) < 4 {
		return 0, false
	}
	size := int64(binary.LittleEndian.Uint32(src))
	return int(size), size <= int64(len(src)-4)
}
