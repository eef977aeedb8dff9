package schema

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset"
)

// date matches dates and times as findDates has rewritten them.
var date = regexp.MustCompile(`^\d{4}-\d\d-\d\d([ T]\d\d:\d\d.*)?$`)

// isTime reports whether the values are dates or times.
func (c *column) isTime() bool {
	if !c.numeric() {
		return c.every(date.MatchString) && c.ambiguity() == ""
	}
	named := c.named("time", "timestamp", "ts", "date", "datetime", "at", "epoch", "created", "updated", "seconds")
	if !named && c.hint() == idHint {
		return false
	}
	if c.timeFormat() != "" {
		return named || c.named("day", "hour", "dt", "ds") || c.different > 40 && c.min >= 1e7 // that many numbers are no dates by chance
	}
	// Without a name that says so, numbers are times from 1998 on; before 1973 none are.
	since := 9e8
	if named {
		since = 1e8
	}
	for _, unit := range []float64{1, 1e3, 1e6, 1e9} {
		if c.nearlyAll(func(t string) bool { return number(t) > since*unit && number(t) < 3e9*unit }) {
			return named || c.different > manyValues && c.runsLikeTime(unit)
		}
	}
	return false
}

// runsLikeTime tells Unix times from ids with as many digits: they are in order, or whole minutes, or they seldom recur within a few years.
func (c *column) runsLikeTime(second float64) bool {
	const years = 10 * 365 * daySeconds
	times := mapped(c, nil, number)
	sorted := slices.DeleteFunc(slices.Sorted(slices.Values(times)), math.IsNaN)
	span := (sorted[len(sorted)*49/50] - sorted[len(sorted)/50]) / second
	seldomRecur := 2*c.different > c.present
	inOrder := (&clock{seconds: times}).sorted()
	return inOrder && (seldomRecur || span < years) || seldomRecur && span < years ||
		c.nearlyAll(func(t string) bool { return math.Mod(number(t), 60*second) == 0 })
}

// strayTime reports whether a value of a column of times stands for an unknown one.
func (c *column) strayTime(at time.Time) bool {
	return at.Year() < 1973 && c.numeric() && c.max > 1e8 || at.Year() >= 2100
}

// checkTimes names the values of the time column that are no likely times.
func (d *Draft) checkTimes(c *column) {
	if !c.isTime() || c.timeFormat() != "" {
		return
	}
	for _, t := range c.distinct {
		if at, ok := dataset.ParseTime(t, "", ""); t != "" && (!ok || c.strayTime(at)) {
			d.warn("%s has the time of a record, but also values such as %.24q; correct them, or leave them empty", quote(c.name), t)
			return
		}
	}
}

// dayNumbers reports whether the values could be a spreadsheet's dates, from 1927 to 2064.
func (c *column) dayNumbers() bool { return c.numeric() && c.min >= 10_000 && c.max < 60_000 }

// spreadsheetDates reports whether the name, too, says that the values are such dates.
func (c *column) spreadsheetDates() bool {
	return c.dayNumbers() && c.named("date", "datetime", "timestamp", "dt", "day", "at") && c.hint() == noHint
}

// dayClock returns the first column of a spreadsheet's dates that can be the time of the records, or nil.
func dayClock(columns []*column, skip func(*column) bool) *column {
	return findColumn(columns, func(c *column) bool {
		return !skip(c) && c.spreadsheetDates() && (&clock{column: c, seconds: mapped(c, nil, number)}).objection(columns, skip) == ""
	})
}

// timeFormat returns the job.Field.TimeFormat that all values have, such as 20260408 or 26040813, or "".
func (c *column) timeFormat() string {
	for _, format := range job.TimeFormats() {
		if c.numeric() && c.every(func(t string) bool {
			at, ok := dataset.ParseTime(t, format, "")
			return ok && len(t) == len(format) && at.Year() >= 1900 && at.Year() < 2100
		}) {
			return format
		}
	}
	return ""
}

const (
	// weekdayDays is how many days of records it takes to tell whether the weekday matters.
	weekdayDays = 14
	// From logDays on, records with a clock are taken for a log that will go on.
	logDays = 2
)

// expectWeeks adds the weekday to a log that is too young to judge it. Updates keep the fields of the first job, and without
// this one they would predict each Saturday with Friday's rate.
func (d *Draft) expectWeeks(clock *column, follows bool) {
	if clock == nil || !clock.isTime() || d.used() >= job.FieldsMax {
		return
	}
	times, days := clock.allTimes()
	young := len(times) > 0 && days < weekdayDays
	if young && (follows || days >= logDays) {
		weekday := job.Field{Name: d.freeName(clock.name + "_weekday"), Column: clock.name, Part: "weekday", TimeFormat: clock.timeFormat()}
		d.fields = append(d.fields, field{Field: weekday, of: clock, why: "too few days to judge it, but updates need it for a weekly cycle"})
	}
}

// allTimes returns the different values of a column and the days that they span, or nothing unless all are times.
func (c *column) allTimes() (times []time.Time, days float64) {
	format := c.timeFormat()
	for t := range c.counts {
		at, ok := dataset.ParseTime(t, format, "")
		if !ok {
			return nil, 0
		}
		if format != "" || !c.strayTime(at) {
			times = append(times, at)
		}
	}
	if len(times) == 0 {
		return nil, 0
	}
	return times, slices.MaxFunc(times, time.Time.Compare).Sub(slices.MinFunc(times, time.Time.Compare)).Hours() / 24
}

// timeFields returns the parts of a time that come round often enough to be learned, and its age at the clock, or else the time
// as a number. Unless the user has named the type, the label must depend on them, as each request will need the column.
func (d *Draft) timeFields(f field, s *sample) (all []field) {
	format, daily := f.of.timeFormat(), f.of.isTimeOfDay()
	if times, days := f.of.allTimes(); len(times) > 0 {
		for _, p := range []struct {
			part string
			days float64
		}{{"hour", 1.5}, {"weekday", weekdayDays}, {"day", 90}, {"month", 540}} {
			first := dataset.TimePart(p.part, times[0])
			willRecur := p.part == "hour" && d.isCycleOfFollower(f.of, p.part)
			recurs := days >= p.days || willRecur || p.part == "hour" && daily
			if recurs && slices.ContainsFunc(times, func(t time.Time) bool { return dataset.TimePart(p.part, t) != first }) {
				part := field{Column: f.Name, Part: p.part, TimeFormat: format, of: f.of, why: fmt.Sprintf("it recurs in the %.0f days of the data", days)}
				if daily {
					part.why = "a time of day"
				}
				if f.given || s.dependsOn(s.categories(part)) {
					part.Name = d.freeName(f.Name + "_" + p.part)
					all = append(all, part)
				}
			}
		}
	}
	number, isAge := f.asAge(s.now)
	if !isAge {
		number = f.asNumber()
		number.why = "the time itself, for what changes slowly"
	}
	if daily {
		number.why = "the seconds since midnight"
	}
	if f.given || s.dependsOn(periods(s.numbers(number))) {
		if isAge {
			number = d.keepAge(number)
		}
		return append(all, number)
	}
	if len(all) == 0 {
		return []field{f.asNumber().leave("a time on which the label does not depend")}
	}
	return all
}

// periods divides times into a few periods of equally many.
func periods(times []float64) coded {
	edges := dataset.QuantileEdges(times, 16)
	return codedBy(len(times), func(i int) int {
		return slices.IndexFunc(edges, func(e float32) bool { return float32(times[i]) <= e })
	})
}

// holdOut takes the splits that have no files out of the training files: the newest records if there is a clock, which may be
// nil, and else some at random. The files have about so many records. It reports whether the held-out ones are the newest.
func (d *Draft) holdOut(columns []*column, clock *column, records int64) (byTime bool) {
	if len(d.data.Valid) > 0 {
		return false
	}
	test := len(d.data.Test) == 0
	share := heldOutShare(records)
	h := &job.Holdout{}
	d.data.Holdout = h
	if clock != nil {
		if valid, last, ok := clock.newest(share, test); ok {
			h.Column, h.ValidFrom, h.TestFrom = clock.name, valid, last
			h.Updates = 0.1
			d.holdout = "by time: the newest records validate, as the model will meet newer ones"
			return true
		}
	}
	d.holdout = "at random, as no column has the time of a record"
	if clock != nil {
		d.holdout = "at random, as " + quote(clock.name) + " has too few different times"
	}
	h.Valid = share
	if test {
		h.Test = share
	}
	if h.Group = d.data.Group; h.Group != "" {
		d.holdout = "at random, in whole groups of " + quote(h.Group)
		if n := columnNamed(columns, h.Group).different; n < 50 {
			d.warn("%s has only %d groups, so a held-out split may be empty or unreliable; raise the shares of holdout, or pass --valid and --test", quote(h.Group), n)
		}
	}
	return false
}

// perMillion is the unit in which a share is held out.
const perMillion = 1_000_000

// heldOutShare returns the share of so many records that a split gets: a tenth, but no more than about job.HeldOutMax of
// them. More would make no score more telling.
func heldOutShare(records int64) float64 {
	parts := min(max(1, perMillion*job.HeldOutMax/max(1, records)), perMillion/10)
	unit := int64(1)
	for parts/unit >= 100 { // two digits
		unit *= 10
	}
	return float64(parts/unit*unit) / perMillion
}

// newest returns the values of a time from which on a share of the records validate and,
// with test, the last such share is the test split.
func (c *column) newest(share float64, test bool) (valid, last string, ok bool) {
	if c.present == 0 {
		return "", "", false
	}
	times := slices.DeleteFunc(c.textsOf(nil), func(t string) bool { return t == "" })
	slices.SortFunc(times, c.order)
	parts := int(math.Round(share * perMillion))
	valid = times[len(times)*(perMillion-parts)/perMillion]
	if test {
		valid, last = times[len(times)*(perMillion-2*parts)/perMillion], valid
	}
	if last == valid { // a log of few days
		if at := slices.Index(times, last); at > 0 {
			valid = times[at-1]
		}
	}
	ok = c.order(times[0], valid) < 0 && (last == "" || c.order(valid, last) < 0)
	return valid, last, ok
}

// markClock tells the job of its clock, by which statistics count only the past and the final stage knows that its records are
// the newest. A time that is no feature becomes a field that the model does not read, unless the holdout says all there is to say.
func (d *Draft) markClock(clock *column) {
	if clock == nil || d.data.Holdout != nil && !slices.ContainsFunc(d.fields, func(f field) bool { return !f.left && f.Statistic != "" }) {
		return
	}
	const why = "it orders the records"
	i := slices.IndexFunc(d.fields, func(f field) bool { return f.of == clock && f.Name == clock.name })
	if i >= 0 && !d.fields[i].left && d.fields[i].Transform == job.TransformQuantile {
		d.fields[i].Clock, d.fields[i].why = true, d.fields[i].why+"; "+why
		return
	}
	f := field{Name: clock.name, Clock: true, Unused: true, of: clock}.asNumber()
	if f.why = "no feature, but " + why; i >= 0 && d.fields[i].left {
		d.fields[i] = f
		return
	} else if i >= 0 {
		f.Name, f.Column = d.freeName(clock.name+"_clock"), clock.name
	}
	d.fields = append(d.fields, f)
}
