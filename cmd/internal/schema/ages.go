package schema

import (
	"cmp"
	"math"
	"strconv"

	"github.com/fathom-train/fathom/worker/dataset"
)

// A time beside the clock, such as that at which an item was published, is of little use as a number, because later records
// outgrow it. Its distance to the clock means the same on every day.

// ageClock returns the clock if ages may be counted until it, and nil otherwise. Each request will need that column.
func ageClock(clock *column, types map[string]string) *column {
	if clock == nil || !clock.isTime() || clock.ofAnswer() || clock.isIndex() || types[clock.name] == typeDrop {
		return nil
	}
	return clock
}

// asAge returns the field of a time as its age at the clock, which may be nil. ok is false if it has none.
func (f field) asAge(clock *column) (age field, ok bool) {
	c := f.of
	leaks := c.late && !f.given // how long an outcome took tells what it was
	if clock == nil || c == clock || c.within != nil || !c.isTime() || leaks {
		return f, false
	}
	format := cmp.Or(c.timeFormat(), clock.timeFormat())
	if c.numeric() && clock.numeric() && c.timeFormat() != clock.timeFormat() { // a field has one time_format
		return f, false
	}
	from, until := c.unixTimes(format), clock.unixTimes(format)
	texts := make([]string, len(from))
	for r := range texts {
		if seconds := until[r] - from[r]; !math.IsNaN(seconds) {
			texts[r] = strconv.FormatInt(int64(seconds), 10)
		}
	}
	age = f
	age.of = newColumn(c.name+"_age", "", texts)
	age.of.records = c.records
	age.of.between = []*column{c, clock}
	age = age.asNumber()
	age.Column, age.Until, age.TimeFormat = c.name, clock.name, format
	age.why = "its age in seconds, " + age.why
	return age, true
}

// unixTimes returns the time of each record as an age reads it, or NaN.
func (c *column) unixTimes(format string) []float64 {
	return mapped(c, nil, func(t string) float64 {
		if at, ok := dataset.ParseTime(t, format, ""); ok {
			return float64(at.Unix())
		}
		return math.NaN()
	})
}

// keepAge names an age that has become a field, and suspects its time if that mostly lies in the future of the records. A booked date does so
// rightly, but the end of a session gives the label away.
func (d *Draft) keepAge(age field) field {
	age.Name = d.freeName(age.of.name)
	ahead := 0
	for t, n := range age.of.counts {
		if t[0] == '-' {
			ahead += n
		}
	}
	if 2*ahead > age.of.present {
		age.of.between[0].suspect("is mostly later than %q, and the label depends on the time between them", age.Until)
	}
	return age
}
