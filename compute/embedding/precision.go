package embedding

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/kernel"
	"github.com/fathom-train/fathom/compute/model"
)

// The formats of the embedding weights that a model reads and an artifact stores, besides those of
// whole numbers. The servers have formats of their own (table.Schema.State).
const (
	F32 = "f32"
	// F16 is IEEE 754's binary16: 1 bit for the sign, 5 for the exponent, 10 for the fraction.
	F16 = "f16"
	// F8 is E5M2 of the "OCP 8-bit Floating Point Specification" (2023): the upper byte of
	// a binary16.
	F8 = "f8"
)

// Precisions lists the formats.
func Precisions() []string { return []string{F32, F16, F8, Int8, Int4, Int3, Int2, Int1} }

// Known reports whether a format is one of Precisions, or of WithScales for rows of that width.
func Known(precision string, width int) bool {
	if f, ok := scaledOf(precision); ok {
		return f.fits(width)
	}
	return slices.Contains(Precisions(), precision)
}

// Stored is the format of a column's weights: only those of embeddings have another one
// than float32.
func Stored(column, precision string) string {
	if column == model.Embedding {
		return precision
	}
	return F32
}

// RowBytes is what the embedding weights of a row take in a format.
func RowBytes(precision string, width int) int64 {
	if f, ok := wholeOf(precision); ok && width > 0 {
		return 1 + int64(width*f.bits+7)/8
	}
	if f, ok := scaledOf(precision); ok {
		return int64(width*f.bits+7) / 8
	}
	return int64(width) * WeightBytes(precision)
}

// WeightBytes is the size of an embedding weight in a format of floating-point numbers.
func WeightBytes(precision string) int64 {
	switch precision {
	case F16:
		return 2
	case F8:
		return 1
	}
	return 4
}

// spare is how many bits of a float32's fraction a format drops.
func spare(precision string) uint {
	if precision == F8 {
		return 21
	}
	return 13
}

const (
	signBit = 1 << 31
	// leastNormal is 2^-14: below it the steps of both formats do not get smaller.
	leastNormal = (127 - 14) << 23
	// beyond is 2^16, which neither format has.
	beyond = (127 + 16) << 23
)

// Round replaces float32 values by the nearest ones of a format, of two equally near ones
// by the even one. What is too large becomes infinite, as IEEE 754 says, and so shows. Of a format
// of whole numbers the values are one row, which is no number at all then.
func Round(precision string, values []float32) {
	if f, ok := wholeOf(precision); ok {
		f.round(values)
		return
	}
	if precision != F16 && precision != F8 {
		if f, ok := scaledOf(precision); ok {
			f.round(values)
		}
		return
	}
	drop := spare(precision)
	half, mask := uint32(1)<<(drop-1)-1, uint32(1)<<drop-1
	// Added to a value below leastNormal, it leaves no bits for what the format lacks.
	coarse := math.Float32frombits(leastNormal + uint32(drop)<<23)
	for i, v := range values {
		b := math.Float32bits(v)
		sign, size := b&signBit, b&^signBit
		switch {
		case size < leastNormal:
			size = math.Float32bits(float32(math.Float32frombits(size)+coarse) - coarse)
		case size < beyond:
			if size = (size + half + size>>drop&1) &^ mask; size >= beyond {
				size = 0xff << 23 // infinite
			}
		case size <= 0xff<<23:
			size = 0xff << 23
		}
		values[i] = math.Float32frombits(sign | size)
	}
}

// RoundWithin is Round for a row that is to be stored. It fails if the format cannot hold one of the weights. A format
// with shared scales clips large weights by design, so it fails only where no scale at all would reach the weight.
func RoundWithin(precision string, row []float32) error {
	most := largest(row)
	Round(precision, row)
	f, shared := scaledOf(precision)
	switch {
	case math.IsInf(float64(most), 0):
		return errors.New("a weight is infinite or not a number")
	case math.IsInf(float64(largest(row)), 0), shared && most > (float32(f.top())+0.5)*scales[254]:
		name, _, _ := strings.Cut(precision, ":")
		return fmt.Errorf("a weight of magnitude %g does not fit the precision %s", most, name)
	}
	return nil
}

// Encode appends values that Round has left alone, in a format of two bytes or one, little
// endian, or a row of whole numbers.
func Encode(precision string, dst []byte, values []float32) []byte {
	if f, ok := wholeOf(precision); ok {
		return f.encode(dst, values)
	}
	if f, ok := scaledOf(precision); ok {
		return f.encode(dst, values)
	}
	for _, v := range values {
		b := math.Float32bits(v)
		// The exponent of a float32 is 112 above that of a binary16; those below its least
		// one become fractions by the multiplication.
		h := uint16(b >> 16 & 0x8000)
		switch size := b &^ signBit; {
		case size > 0xff<<23:
			h |= 0x7e00 // not a number
		case size == 0xff<<23:
			h |= 0x7c00
		default:
			h |= uint16(math.Float32bits(math.Float32frombits(size)*0x1p-112) >> 13)
		}
		if precision == F8 {
			dst = append(dst, byte(h>>8))
		} else {
			dst = append(dst, byte(h), byte(h>>8))
		}
	}
	return dst
}

// Decode is the inverse of Encode: it fills values from as many codes.
func Decode(precision string, values []float32, src []byte) {
	if f, ok := wholeOf(precision); ok {
		f.decode(values, src)
		return
	}
	if f, ok := scaledOf(precision); ok {
		f.decode(values, src)
		return
	}
	for i := kernel.Halves(values, src, int(WeightBytes(precision))); i < len(values); i++ {
		var h uint32
		if precision == F8 {
			h = uint32(src[i]) << 8
		} else {
			h = uint32(src[2*i]) | uint32(src[2*i+1])<<8
		}
		size := math.Float32frombits(h & 0x7fff << 13)
		if h&0x7c00 == 0x7c00 {
			size = math.Float32frombits(0xff<<23 | h&0x3ff<<13)
		} else {
			size *= 0x1p112
		}
		values[i] = math.Float32frombits(math.Float32bits(size) | h&0x8000<<16)
	}
}
