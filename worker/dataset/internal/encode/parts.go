package encode

import (
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// encodeParts encodes a field that is a part of a timestamp.
func (e *Encoder) encodeParts(f *schema.Field, c *Column, a arrow.Array) error {
	c.Keys = slices.Grow(c.Keys, a.Len())[:a.Len()]
	if at := cells.TextOf(a); at != nil {
		for r := range c.Keys {
			if c.Keys[r] = f.Hash.Missing(); a.IsValid(r) {
				c.Keys[r] = e.PartOfText(r, f, at(r))
			}
		}
		return nil
	}
	values, err := e.Floats(a)
	numbers := isNumber(a.DataType().ID())
	for r, x := range values {
		if numbers || math.IsNaN(x) {
			c.Keys[r] = e.PartOfNumber(r, f, x)
			continue
		}
		t, wrong := spelling.TimeOfSeconds(x)
		c.Keys[r] = e.part(r, f, t, wrong, func() string { return cells.Shown(a, r) })
	}
	return err
}

// isNumber reports whether a type is that of numbers without a unit.
func isNumber(id arrow.Type) bool {
	return arrow.IsInteger(id) || arrow.IsFloating(id) || arrow.IsDecimal(id)
}

// PartOfText returns the key of a field's part of the time in a row's text.
func (e *Encoder) PartOfText(row int, f *schema.Field, v []byte) shard.Key {
	if v = e.Schema.Normal.Value(&e.text, v); len(v) == 0 {
		return f.Hash.Missing()
	}
	e.checkDays(row, f, v)
	t, err := spelling.ParseTime(v, f.TimeFormat, e.Schema.DateOrder)
	return e.part(row, f, t, err, func() string { return string(v) })
}

// PartOfNumber is PartOfText for a number, which is NaN where it is missing.
func (e *Encoder) PartOfNumber(row int, f *schema.Field, x float64) shard.Key {
	if math.IsNaN(x) || e.Schema.Normal.Absent(x) {
		return f.Hash.Missing()
	}
	t, err := spelling.TimeOfNumber(e.Seconds(row, f, x), f.TimeFormat)
	return e.part(row, f, t, err, func() string { return strconv.FormatFloat(x, 'f', -1, 64) })
}

// part returns the key of a time, or notes why the value is none.
func (e *Encoder) part(row int, f *schema.Field, t time.Time, err error, value func() string) shard.Key {
	switch {
	case err == nil:
		return f.Hash.Mixed(uint64(spelling.Part(f.Part, t)))
	case spelling.Ambiguous(err):
		e.Fault(row, 1+f.Col, "%s of field %q is a date: %v", fault.Clip(value()), f.Name, err)
	case f.TimeFormat != "":
		e.Fault(row, 1+f.Col, "%s of field %q is not a time in its time_format, %s", fault.Clip(value()), f.Name, f.TimeFormat)
	default:
		e.Fault(row, 1+f.Col, "%s of field %q is not a time, such as 2026-04-08 13:05:00 or seconds since 1970", fault.Clip(value()), f.Name)
	}
	return f.Hash.Missing()
}
