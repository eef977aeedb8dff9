package request

import (
	"math"
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// ageTimes are the times of a field with job.Field.Until. They wait for Take, because one may be in the context of a request and the
// other in its candidates.
type ageTimes struct {
	field int
	// columns read the field's own column and the other one. seconds has the times of each, record after record.
	columns [2]*schema.Field
	seconds [2][]float64
}

// agesOf returns empty ones for the ages of a schema.
func agesOf(s *schema.Schema) (all []ageTimes) {
	for i := range s.Fields {
		if f := &s.Fields[i]; f.Until != nil {
			all = append(all, ageTimes{field: i, columns: [2]*schema.Field{f, f.Until}})
		}
	}
	return all
}

// ageOf returns the name of an age that reads a column, or "".
func (v *Values) ageOf(column int) string {
	reads := func(age ageTimes) bool { return age.columns[0].Col == column || age.columns[1].Col == column }
	if i := slices.IndexFunc(v.ages, reads); i >= 0 {
		return v.ages[i].columns[0].Name
	}
	return ""
}

// addTimes adds a record's value to the ages that read its column.
func (v *Values) addTimes(column int, x Value) {
	for i := range v.ages {
		age := &v.ages[i]
		for k, f := range age.columns {
			if f.Col == column {
				age.seconds[k] = append(age.seconds[k], v.time(f, x))
			}
		}
	}
}

// time is what a part or an age reads: whole seconds since 1970, or NaN.
func (v *Values) time(f *schema.Field, x Value) float64 {
	if x.kind == valueText {
		return v.e.TimeOfText(0, f, x.text)
	}
	return v.e.TimeOfNumber(0, f, v.number(f, x))
}

// takeAges is the part of Take for the ages. Two times of the context give one age for all records.
func (v *Values) takeAges() {
	for _, age := range v.ages {
		c := &v.e.Cols[age.field]
		c.Keys, c.Weights = c.Keys[:0], c.Weights[:0]
		from, until := age.seconds[0], age.seconds[1]
		for r := range max(len(from), len(until)) {
			c.One(v.e.Number(0, age.columns[0], timeAt(until, r)-timeAt(from, r)))
		}
	}
}

// timeAt returns the time of a record, given those of none, one or all records.
func timeAt(seconds []float64, record int) float64 {
	if len(seconds) == 0 {
		return math.NaN()
	}
	return seconds[record%len(seconds)]
}

// resetAges forgets all times.
func (v *Values) resetAges() {
	for i := range v.ages {
		times := &v.ages[i].seconds
		times[0], times[1] = times[0][:0], times[1][:0]
	}
}
