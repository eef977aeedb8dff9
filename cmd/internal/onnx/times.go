package onnx

import (
	"math"
	"strings"

	"github.com/fathom-train/fathom/compute/onnx"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Times are counted from the first day of the year 1, a Monday, so that no number is negative.
const (
	daySeconds     = 24 * 60 * 60
	daysTo1970     = 719162
	daysTo10000    = 3652059
	marchToJanuary = 306 // days from 1 March to 1 January
)

// whole is a value of int64 with arithmetic. Division rounds down as long as nothing is negative.
type whole struct {
	b *builder
	v onnx.Value
}

func (x whole) by(op string, n int64) whole { return whole{x.b, x.b.Do(op, x.v, x.b.int64(n))} }
func (x whole) plus(n int64) whole          { return x.by("Add", n) }
func (x whole) times(n int64) whole         { return x.by("Mul", n) }
func (x whole) div(n int64) whole           { return x.by("Div", n) }
func (x whole) mod(n int64) whole           { return x.by("Mod", n) }
func (x whole) add(y whole) whole           { return whole{x.b, x.b.Do("Add", x.v, y.v)} }
func (x whole) sub(y whole) whole           { return whole{x.b, x.b.Do("Sub", x.v, y.v)} }

// partInput adds the input of a field that is a part of a time, and returns its keys [n, 1].
func (b *builder) partInput(f job.Field) onnx.Value {
	seconds, present := b.timeInput(f.Name, f.TimeFormat)
	keys := b.mix(b.Do("BitwiseXor", partOf(f.Part, seconds).v, b.int64(int64(hasherOf(f)))))
	return b.Do("Where", present, keys, b.int64(missingKey(f)))
}

// ageInput adds the two inputs of a field with Until, and returns its numbers [n, 1]. They are rounded only after the subtraction.
func (b *builder) ageInput(f job.Field) onnx.Value {
	from, hasFrom := b.timeInput(f.Name, f.TimeFormat)
	until, hasUntil := b.timeInput(f.Name+".until", f.TimeFormat)
	age, missing := b.cast(until.sub(from).v, onnx.Float32), b.Scalar(float32(math.NaN()))
	return b.Do("Where", hasFrom, b.Do("Where", hasUntil, age, missing), missing)
}

// timeInput adds an input of times [n, 1], and returns them with the mask of those that are not missing.
func (b *builder) timeInput(name, format string) (seconds whole, present onnx.Value) {
	x := b.Input(name, onnx.Float64, "n", "1")
	present = b.Do("Equal", x, x)
	for _, text := range b.job.Spec.Data.Missing {
		if v, err := dataset.ParseNumber(text); err == nil {
			present = b.Do("Equal", b.Do("Sub", b.cast(present, onnx.Int64), b.cast(b.Do("Equal", x, b.double(v)), onnx.Int64)), b.int64(1))
		}
	}
	x = b.Do("Where", present, x, b.double(0))
	if format == "" {
		unit := b.double(1)
		for _, n := range []float64{1e3, 1e6, 1e9} {
			unit = b.Do("Where", b.Do("Greater", b.double(1e7*n), b.Do("Abs", x)), unit, b.double(n))
		}
		x = b.Do("Max", b.Do("Floor", b.Do("Div", x, unit)), b.double(-daysTo1970*daySeconds))
		x = b.Do("Min", x, b.double((daysTo10000-daysTo1970)*daySeconds))
		seconds = whole{b, b.cast(x, onnx.Int64)}.plus(daysTo1970 * daySeconds)
	} else {
		seconds = secondsOfDigits(whole{b, b.cast(x, onnx.Int64)}, format)
	}
	return seconds, present
}

// secondsOfDigits reads a number in one of job.TimeFormats.
func secondsOfDigits(x whole, format string) whole {
	for range (len("mmddhhmmss") - len(strings.TrimLeft(format, "y"))) / 2 {
		x = x.times(100)
	}
	pair := func(unit int64) whole { return x.div(unit).mod(100) }
	year := x.div(1e10)
	if !strings.HasPrefix(format, "yyyy") {
		year = year.plus(31).mod(100).plus(1969)
	}
	month := pair(1e8).plus(9) // 12 is March
	days := firstOfMarch(year.add(month.div(12)).plus(-1)).add(month.mod(12).times(153).plus(2).div(5)).add(pair(1e6)).plus(-1)
	return days.times(24).add(pair(1e4)).times(60).add(pair(100)).times(60).add(pair(1))
}

// firstOfMarch returns that day of a year. With years that begin then, the leap day is the last one.
func firstOfMarch(year whole) whole {
	return year.times(365).add(year.div(4)).sub(year.div(100)).add(year.div(400)).plus(-marchToJanuary)
}

// dateOf returns the calendar date of a day.
func dateOf(days whole) (year, month, day whole) {
	z := days.plus(marchToJanuary)
	d := z.mod(146097) // within 400 years
	year = z.div(146097).times(400).add(d.sub(d.div(1460)).add(d.div(36524)).sub(d.div(146096)).div(365))
	d = days.sub(firstOfMarch(year))
	month = d.times(5).plus(2).div(153) // 0 is March
	return year.add(month.div(10)), month.plus(2).mod(12).plus(1), d.sub(month.times(153).plus(2).div(5)).plus(1)
}

// daysInYear returns how many days of its year are before a day.
func daysInYear(days whole) whole {
	year, _, _ := dateOf(days)
	return days.sub(firstOfMarch(year.plus(-1))).plus(-marchToJanuary)
}

// partOf returns one of job.TimeParts.
func partOf(part string, seconds whole) whole {
	switch part {
	case "second":
		return seconds.mod(60)
	case "minute":
		return seconds.div(60).mod(60)
	case "hour":
		return seconds.div(60 * 60).mod(24)
	}
	days := seconds.div(daySeconds)
	switch part {
	case "date":
		return days.plus(-daysTo1970)
	case "weekday":
		return days.mod(7).plus(1)
	case "yearday":
		return daysInYear(days).plus(1)
	case "week": // it belongs to the year of its Thursday
		return daysInYear(days.sub(days.mod(7)).plus(3)).div(7).plus(1)
	}
	year, month, day := dateOf(days)
	switch part {
	case "day":
		return day
	case "month":
		return month
	case "quarter":
		return month.plus(2).div(3)
	}
	return year
}
