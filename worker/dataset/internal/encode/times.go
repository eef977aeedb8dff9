package encode

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// Parts and ages read a time as whole seconds since 1970, so that it does not matter how a file or a request spells it. A missing
// time is NaN.

// encodeParts encodes a field that is a part of a timestamp.
func (e *Encoder) encodeParts(f *schema.Field, c *Column, a arrow.Array) error {
	times, err := e.times(f, a)
	for _, seconds := range times {
		c.Keys = append(c.Keys, PartKey(f, seconds))
	}
	return err
}

// PartKey returns the key of a field's part of a time.
func PartKey(f *schema.Field, seconds float64) shard.Key {
	if math.IsNaN(seconds) {
		return f.Hash.Missing()
	}
	return f.Hash.Mixed(uint64(spelling.Part(f.Part, time.Unix(int64(seconds), 0).UTC())))
}

// encodeAges encodes a field with Until. It subtracts before it rounds, because today's times as float32 are two minutes apart.
func (e *Encoder) encodeAges(f *schema.Field, c *Column, rec arrow.Record) error {
	times, err := e.times(f, rec.Column(1+f.Col))
	if err != nil {
		return fmt.Errorf("column %q: %w", f.Column, err)
	}
	e.ages = append(e.ages[:0], times...)
	if times, err = e.times(f.Until, rec.Column(1+f.Until.Col)); err != nil {
		return fmt.Errorf("column %q: %w", f.Until.Column, err)
	}
	for r, until := range times {
		e.ages[r] = until - e.ages[r]
	}
	c.clear()
	e.setNumbers(f, c, e.ages)
	return nil
}

// times returns those of a column. The slice is reused.
func (e *Encoder) times(f *schema.Field, a arrow.Array) ([]float64, error) {
	entries := cells.Entries(a)
	if err := checkColumnZone(f, entries.DataType()); err != nil {
		return nil, err
	}
	if at := cells.TextOf(entries); at != nil {
		e.numbers = slices.Grow(e.numbers[:0], a.Len())[:a.Len()]
		dictionary, _ := a.(*array.Dictionary)
		for r := range e.numbers {
			e.numbers[r] = math.NaN()
			entry := r
			if dictionary != nil {
				entry = dictionary.GetValueIndex(r)
			}
			if a.IsValid(r) && entries.IsValid(entry) {
				e.numbers[r] = e.TimeOfText(r, f, at(entry))
			}
		}
		return e.numbers, nil
	}
	values, err := e.Floats(a)
	numbers := cells.IsNumber(entries.DataType().ID())
	for r, x := range values {
		if numbers || math.IsNaN(x) {
			values[r] = e.TimeOfNumber(r, f, x)
			continue
		}
		t, wrong := spelling.TimeOfSeconds(x)
		values[r] = e.checkedTime(r, f, t, wrong, func() string { return cells.Shown(a, r) })
	}
	return values, err
}

// TimeOfText returns the time in a row's text.
func (e *Encoder) TimeOfText(row int, f *schema.Field, v []byte) float64 {
	e.checkZone(row, f, v) // the normal form is in UTC
	if v = e.Schema.Normal.Value(&e.text, v); len(v) == 0 || e.Schema.Normal.IsPlaceholder(v) {
		return math.NaN()
	}
	e.checkDays(row, f, v)
	t, err := spelling.ParseTime(v, f.TimeFormat, e.Schema.DateOrder)
	return e.checkedTime(row, f, t, err, func() string { return string(v) })
}

// TimeOfNumber is TimeOfText for a number, which is NaN where it is missing.
func (e *Encoder) TimeOfNumber(row int, f *schema.Field, x float64) float64 {
	if math.IsNaN(x) || e.Schema.Normal.Absent(x) {
		return math.NaN()
	}
	t, err := spelling.TimeOfNumber(e.Seconds(row, f, x), f.TimeFormat)
	return e.checkedTime(row, f, t, err, func() string { return strconv.FormatFloat(x, 'f', -1, 64) })
}

// checkedTime returns the seconds of a time, or notes why the value is none.
func (e *Encoder) checkedTime(row int, f *schema.Field, t time.Time, err error, value func() string) float64 {
	switch {
	case err == nil:
		return float64(t.Unix())
	case spelling.Ambiguous(err):
		e.Fault(row, 1+f.Col, "%s of field %q is a date: %v", fault.Clip(value()), f.Name, err)
	case f.TimeFormat != "":
		e.Fault(row, 1+f.Col, "%s of field %q is not a time in its time_format, %s", fault.Clip(value()), f.Name, f.TimeFormat)
	default:
		e.Fault(row, 1+f.Col, "%s of field %q is not a time, such as 2026-04-08 13:05:00 or seconds since 1970", fault.Clip(value()), f.Name)
	}
	return math.NaN()
}
