package schema

import (
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
)

// recentPeriods is into how many periods a cross with the clock divides a training. Later records count as the last one.
const recentPeriods = 6

// expectDrift prepares a follower's job for a long life. A statistic never forgets, and a retraining weighs all months alike, so
// what the first days have shown of a cross would go stale.
func (d *Draft) expectDrift() {
	at := slices.IndexFunc(d.fields, func(f field) bool { return f.Clock && !f.left })
	if at < 0 {
		return
	}
	clock := d.fields[at]
	d.fields[at].FoldSpan = clock.of.dayLength()
	for _, f := range d.fields {
		if !f.dense || len(f.Cross) >= orderMax || slices.Contains(f.Cross, clock.Name) || d.used() >= job.FieldsMax {
			continue
		}
		recent := job.Field{Name: d.freeName(strings.Join(f.Cross, "_") + "_recent"), Cross: append(slices.Clip(f.Cross), clock.Name), Bins: recentPeriods}
		d.fields = append(d.fields, field{Field: recent, why: "the same cross for each period, so that the model follows its drift"})
	}
	// A few days show no drift, but a retraining on months needs the time to tell old tastes from new ones. It is free if the requests
	// must have that column anyway.
	needsTime := func(f field) bool {
		isPart := f.Part != "" && f.of == clock.of
		return !f.left && (isPart || f.Until == clock.of.name || slices.Contains(f.Cross, clock.Name))
	}
	if clock.Unused && slices.ContainsFunc(d.fields, needsTime) {
		d.fields[at].Unused = false
		d.fields[at].Bins = 2 * recentPeriods
		d.fields[at].why = "the time itself, for what will change slowly; it orders the records"
	}
}

// dayLength returns that of a day in the numbers that a field reads of a column, or 0 if they do not count time.
func (c *column) dayLength() int64 {
	if !c.isTime() || c.timeFormat() != "" {
		return 0
	}
	length := int64(daySeconds)
	for _, finer := range []float64{1e10, 1e13, 1e16} { // from these on, a Unix time has a smaller unit
		if c.numeric() && c.max >= finer {
			length *= 1000
		}
	}
	return length
}
