package encode

import (
	"bytes"
	"errors"
	"math"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/float16"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// fieldNumbers returns the values of a numeric field as floats, NaN where they
// are missing, and notes those that are no finite numbers.
func (e *Encoder) fieldNumbers(f *schema.Field, a arrow.Array) ([]float64, error) {
	values, err := e.readNumbers(f, a)
	if n := e.Schema.Normal; n != nil && len(n.Numbers) > 0 {
		for r, v := range values {
			if n.Absent(v) {
				values[r] = math.NaN()
			}
		}
	}
	return values, err
}

// readNumbers is fieldNumbers without the numbers that mean that there is none.
func (e *Encoder) readNumbers(f *schema.Field, a arrow.Array) ([]float64, error) {
	if l, ok := a.(array.ListLike); ok {
		return e.onlyWeights(f, l)
	}
	at := cells.TextOf(a)
	if at == nil {
		values, err := e.Floats(a)
		for r, v := range values {
			if math.IsInf(v, 0) {
				values[r] = e.Infinite(r, f, v)
			}
		}
		if f.Speller != nil && cells.IsNumber(a.DataType().ID()) {
			for r, v := range values {
				values[r] = e.Seconds(r, f, v)
			}
		}
		return values, err
	}
	e.numbers = slices.Grow(e.numbers[:0], a.Len())[:a.Len()]
	for r := range e.numbers {
		e.numbers[r] = math.NaN()
		if a.IsNull(r) || len(at(r)) == 0 {
			continue
		}
		e.numbers[r] = e.TextNumber(r, f, at(r))
	}
	return e.numbers, nil
}

// TextNumber returns the number in a text of a row, which is not empty; NaN when there is none.
func (e *Encoder) TextNumber(row int, f *schema.Field, v []byte) float64 {
	x, err := e.Schema.Normal.Number(&e.text, v)
	if err != nil && e.Schema.Normal != nil {
		if unit, formatted := f.Forms.AmountUnit(); formatted {
			return e.amount(row, f, string(v), unit)
		}
		iso, wrong := spelling.ISO(bytes.TrimSpace(v), e.Schema.DateOrder)
		if seconds, ok := spelling.ParseSeconds(iso); ok {
			return seconds
		}
		if spelling.Ambiguous(wrong) {
			e.Fault(row, 1+f.Col, "%s of numeric field %q is a date: %v", fault.Clip(string(v)), f.Name, wrong)
			return math.NaN()
		}
	}
	if err == nil && math.IsInf(x, 0) && e.Schema.Normal.Absent(x) {
		return math.NaN()
	}
	if err != nil || math.IsInf(x, 0) {
		text := string(v)
		e.Fault(row, 1+f.Col, "%s of numeric field %q is not a finite number%s", fault.Clip(text), f.Name, e.Schema.Normal.Remedy(text))
		return math.NaN()
	}
	return e.Seconds(row, f, x)
}

// amount is TextNumber for a text such as $1,234.50. Another currency is refused, because its numbers have another scale.
func (e *Encoder) amount(row int, f *schema.Field, text, unit string) float64 {
	number, ok := spelling.PlainAmount(text, unit)
	x, err := decimal.Parse(number, 64)
	if !ok || err != nil || math.IsInf(x, 0) {
		e.Fault(row, 1+f.Col, "%s of numeric field %q is neither a plain number nor an amount such as %s1,234.50", fault.Clip(text), f.Name, unit)
		return math.NaN()
	}
	return x
}

// Infinite refuses a row's infinite number, unless the job lists it as missing. It returns NaN.
func (e *Encoder) Infinite(row int, f *schema.Field, x float64) float64 {
	if !e.Schema.Normal.Absent(x) {
		e.Fault(row, 1+f.Col, "%v of numeric field %q is not a finite number%s", x, f.Name, e.Schema.Normal.Remedy("inf"))
	}
	return math.NaN()
}

// onlyWeights returns, for a numeric field of a libffm file, the value of the
// one feature that a line has for it.
func (e *Encoder) onlyWeights(f *schema.Field, l array.ListLike) ([]float64, error) {
	_, numbers := cells.Weighted(l.ListValues())
	if numbers == nil {
		return nil, errors.New("a numeric field takes one number, and this has lists of them: store each in a column of its own")
	}
	weights, ok := numbers.(*array.Float64)
	if !ok {
		return nil, cells.Unsupported(numbers)
	}
	e.numbers = slices.Grow(e.numbers[:0], l.Len())[:l.Len()]
	for r := range e.numbers {
		e.numbers[r] = math.NaN()
		lo, hi := l.ValueOffsets(r)
		if l.IsNull(r) || lo == hi {
			continue
		}
		if hi-lo > 1 {
			e.Fault(r, 1+f.Col, "numeric field %q has %d features, want one", f.Name, hi-lo)
			continue
		}
		if e.numbers[r] = weights.Value(int(lo)); math.IsInf(e.numbers[r], 0) {
			e.numbers[r] = e.Infinite(r, f, e.numbers[r])
		}
	}
	return e.numbers, nil
}

// Floats returns a column of numbers as float64, NaN where it is null. The
// slice is reused.
func (e *Encoder) Floats(a arrow.Array) ([]float64, error) {
	n := a.Len()
	e.numbers = slices.Grow(e.numbers[:0], n)[:n]
	out := e.numbers
	switch a := a.(type) {
	case *array.Float64:
		copy(out, a.Float64Values())
	case *array.Float32:
		convert(out, a.Float32Values())
	case *array.Float16:
		for r, v := range a.Values() {
			out[r] = float64(float16.Num(v).Float32())
		}
	case *array.Int8:
		convert(out, a.Int8Values())
	case *array.Int16:
		convert(out, a.Int16Values())
	case *array.Int32:
		convert(out, a.Int32Values())
	case *array.Int64:
		convert(out, a.Int64Values())
	case *array.Uint8:
		convert(out, a.Uint8Values())
	case *array.Uint16:
		convert(out, a.Uint16Values())
	case *array.Uint32:
		convert(out, a.Uint32Values())
	case *array.Uint64:
		convert(out, a.Uint64Values())
	case *array.Boolean:
		for r := range out {
			if out[r] = 0; a.Value(r) {
				out[r] = 1
			}
		}
	case *array.Dictionary: // a category of pandas
		values, err := new(Encoder).Floats(a.Dictionary())
		if err != nil {
			return nil, err
		}
		for r := range out {
			if a.IsValid(r) {
				out[r] = values[a.GetValueIndex(r)]
			}
		}
	case *array.Null: // has no bitmap of nulls
		for r := range out {
			out[r] = math.NaN()
		}
	default:
		if !cells.TypedNumbers(out, a) {
			return nil, cells.Unsupported(a)
		}
	}
	if a.NullN() > 0 {
		for r := range out {
			if a.IsNull(r) {
				out[r] = math.NaN()
			}
		}
	}
	return out, nil
}

func convert[T int8 | int16 | int32 | int64 | uint8 | uint16 | uint32 | uint64 | float32](dst []float64, src []T) {
	for i, v := range src {
		dst[i] = float64(v)
	}
}
