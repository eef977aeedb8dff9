package embedding

import (
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"
)

// scaled is a format of whole numbers whose rows share their scales, which saves a byte a row. Its name has them, as
// in int4:5a5b: the bytes of scales in hex, one for all dimensions or one for each. The multiples are -top to top, with 0
// among them; the code above them is NaN.
type scaled struct {
	bits int
	hex  string
}

// SharesScales reports whether a precision has a form with scales that all rows share.
func SharesScales(precision string) bool {
	f, ok := wholeOf(precision)
	return ok && f.bits > 1
}

// WithScales names the format with the scales nearest to these; without any it is the precision itself.
func WithScales(precision string, of []float32) string {
	if len(of) == 0 {
		return precision
	}
	bytes := make([]byte, len(of))
	for d, s := range of {
		bytes[d] = byte(1 + sort.Search(253, func(i int) bool { return (scales[1+i]+scales[2+i])/2 > s }))
	}
	return precision + ":" + hex.EncodeToString(bytes)
}

// checkScales reports a fault of the scales below a path of the Spec.
func checkScales(path, precision string, of []float32) error {
	if len(of) > 0 && !SharesScales(precision) {
		return fmt.Errorf("%sscales: need a precision of int8, int4, int3 or int2 beside them", path)
	}
	for _, s := range of {
		if !(s >= scales[1] && s <= scales[254]) {
			return fmt.Errorf("%sscales: %v is not in [%.2g, %v]", path, s, scales[1], scales[254])
		}
	}
	return nil
}

func scaledOf(precision string) (scaled, bool) {
	if len(precision) <= len(Int8) { // spares the rows of all others the rest
		return scaled{}, false
	}
	name, digits, _ := strings.Cut(precision, ":")
	f, _ := wholeOf(name)
	return scaled{f.bits, digits}, f.bits > 1 && len(digits) >= 2
}

// fits reports whether there is a scale for every dimension of a row.
func (f scaled) fits(width int) bool {
	bytes, err := hex.DecodeString(f.hex)
	return err == nil && !slices.Contains(bytes, 0) && !slices.Contains(bytes, 255) && (len(bytes) == 1 || len(bytes) >= width)
}

// scale is that of a dimension.
func (f scaled) scale(d int) float32 {
	if len(f.hex) == 2 {
		d = 0
	}
	digit := func(c byte) byte { return c&15 + 9*(c>>6) }
	return scales[digit(f.hex[2*d])<<4|digit(f.hex[2*d+1])]
}

func (f scaled) top() int32 { return 1<<(f.bits-1) - 1 }

// code is that of the nearest multiple. What is not finite stays visible.
func (f scaled) code(v, scale float32) int32 {
	top := float64(f.top())
	if v-v != 0 {
		return 2*f.top() + 1
	}
	return int32(min(max(math.RoundToEven(float64(v/scale)), -top), top) + top)
}

func (f scaled) weight(code int32, scale float32) float32 {
	if code > 2*f.top() {
		return scales[255]
	}
	return float32(code-f.top()) * scale
}

func (f scaled) round(row []float32) {
	for d, v := range row {
		s := f.scale(d)
		row[d] = f.weight(f.code(v, s), s)
	}
}

func (f scaled) encode(dst []byte, row []float32) []byte {
	return pack(dst, f.bits, len(row), func(d int) int32 { return f.code(row[d], f.scale(d)) })
}

func (f scaled) decode(row []float32, src []byte) {
	codes := unpacker{src: src}
	for d := range row {
		row[d] = f.weight(codes.next(f.bits), f.scale(d))
	}
}
