package cells

import (
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// Dates, times and decimals have types of their own in Parquet and Arrow. As categories
// they are the text that databases write into CSV, as numbers seconds since 1970-01-01
// UTC (a time of day: since midnight) and the value of the decimal.

// TypedText returns what appends the text of a value of such a column, nil for others.
func TypedText(a arrow.Array) func(dst []byte, i int) []byte {
	const day, clock = "2006-01-02", "15:04:05"
	if at, unit := ticks(a); at != nil {
		layout := day + " " + clock
		switch a.(type) {
		case *array.Date32, *array.Date64:
			layout = day
		case *array.Time32, *array.Time64:
			layout = clock
		case *array.Duration:
			return func(dst []byte, i int) []byte { return appendDuration(dst, at(i), unit) }
		}
		return func(dst []byte, i int) []byte {
			v := at(i)
			dst = time.Unix(floorDiv(v, unit), 0).UTC().AppendFormat(dst, layout)
			if layout == day {
				return dst
			}
			return appendFraction(dst, v, unit)
		}
	}
	if at, scale := decimals(a); at != nil {
		return func(dst []byte, i int) []byte { return appendDecimal(dst, at(i), scale) }
	}
	return nil
}

// TypedNumbers fills out with the numbers of such a column and reports whether it is one.
// The numbers of nulls mean nothing.
func TypedNumbers(out []float64, a arrow.Array) bool {
	if at, unit := ticks(a); at != nil {
		for i := range out {
			// Whole seconds and the rest are exact; their sum is rounded once.
			s := floorDiv(at(i), unit)
			out[i] = float64(s) + float64(at(i)-s*unit)/float64(unit)
		}
		return true
	}
	at, scale := decimals(a)
	if at == nil {
		return false
	}
	var buf []byte
	for i := range out {
		if a.IsNull(i) {
			out[i] = math.NaN()
			continue
		}
		buf = appendDecimal(buf[:0], at(i), scale)
		out[i], _ = decimal.Parse(UnsafeString(buf), 64) // a decimal fits a float64
	}
	return true
}

// ticks returns the values of a column of times, and how many of them make a second.
func ticks(a arrow.Array) (at func(int) int64, perSecond int64) {
	const daySeconds = 24 * 60 * 60
	switch a := a.(type) {
	case *array.Date32:
		return func(i int) int64 { return int64(a.Value(i)) * daySeconds }, 1
	case *array.Date64:
		return func(i int) int64 { return int64(a.Value(i)) }, 1000
	case *array.Time32:
		return func(i int) int64 { return int64(a.Value(i)) }, perSecondOf(a.DataType().(*arrow.Time32Type).Unit)
	case *array.Time64:
		return func(i int) int64 { return int64(a.Value(i)) }, perSecondOf(a.DataType().(*arrow.Time64Type).Unit)
	case *array.Timestamp:
		return func(i int) int64 { return int64(a.Value(i)) }, perSecondOf(a.DataType().(*arrow.TimestampType).Unit)
	case *array.Duration:
		return func(i int) int64 { return int64(a.Value(i)) }, perSecondOf(a.DataType().(*arrow.DurationType).Unit)
	}
	return nil, 0
}

func perSecondOf(u arrow.TimeUnit) int64 { return int64(time.Second / u.Multiplier()) }

// floorDiv rounds down, so that the rest is never negative.
func floorDiv(v, by int64) int64 {
	q := v / by
	if v%by < 0 {
		q--
	}
	return q
}

// appendDuration appends seconds.
func appendDuration(dst []byte, v, perSecond int64) []byte {
	size := uint64(v) // the least int64 has no opposite
	if v < 0 {
		dst, size = append(dst, '-'), -size
	}
	return appendFraction(strconv.AppendUint(dst, size/uint64(perSecond), 10), int64(size%uint64(perSecond)), perSecond)
}

// appendFraction appends the fraction of a second if there is one, without zeros at its
// end.
func appendFraction(dst []byte, v, perSecond int64) []byte {
	rest := v - floorDiv(v, perSecond)*perSecond
	if rest == 0 {
		return dst
	}
	dst = append(dst, '.')
	for unit := perSecond / 10; rest > 0; unit /= 10 {
		dst = append(dst, byte('0'+rest/unit))
		rest %= unit
	}
	return dst
}

// decimals returns the unscaled values of a column of decimals.
func decimals(a arrow.Array) (at func(int) *big.Int, scale int) {
	switch a := a.(type) {
	case *array.Decimal128:
		return func(i int) *big.Int { return a.Value(i).BigInt() }, int(a.DataType().(*arrow.Decimal128Type).Scale)
	case *array.Decimal256:
		return func(i int) *big.Int { return a.Value(i).BigInt() }, int(a.DataType().(*arrow.Decimal256Type).Scale)
	}
	return nil, 0
}

// appendDecimal appends v/10^scale with all its digits: 12.50 stays 12.50.
func appendDecimal(dst []byte, v *big.Int, scale int) []byte {
	if v.Sign() < 0 {
		dst = append(dst, '-')
	}
	digits := new(big.Int).Abs(v).String()
	if scale <= 0 { // a negative scale adds zeros
		return append(dst, digits+strings.Repeat("0", -scale)...)
	}
	digits = strings.Repeat("0", max(0, scale+1-len(digits))) + digits
	dst = append(dst, digits[:len(digits)-scale]...)
	dst = append(dst, '.')
	return append(dst, digits[len(digits)-scale:]...)
}
