package schema

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// The clock is the column with the time at which a record came about. Tables and event logs find it in the same way.

// clock is a column of times that could be the one.
type clock struct {
	*column
	seconds []float64 // by record; NaN is missing
	// not says why it is not the clock, and is empty while it could be.
	not string
	// merit orders the candidates.
	merit int
}

var (
	// otherTimes name dates of a person or a contract, which need not recur in the records.
	otherTimes = strings.Fields(`birth birthday birthdate dob born expiry expires expiration`)
	// clockWords are all that the names of many clocks have.
	clockWords = strings.Fields(`time timestamp ts date datetime dt day at utc unix ms event created log request click impression`)
	// laterWords name times that come after the record, or that belong to its user.
	laterWords = strings.Fields(`updated modified loaded load ingested ingestion etl exported processed synced delivered delivery shipped last`)
	// occasions are ids of something that happens once. They determine its time, and that is still the clock.
	occasions = strings.Fields(`session visit request req query qid search impression auction order invoice transaction basket cart receipt
		view pageview list slate event batch day week hour month period round game match`)
)

// findClock returns the column with the time of the records, or nil. later has the validation records if they have files.
// The remark names the other candidates.
func findClock(columns, later []*column, skip func(*column) bool) (found *column, remark string) {
	var all []*clock
	for _, c := range columns {
		if !skip(c) && c.unusable == "" && (c.time || c.isTime()) {
			all = append(all, &clock{column: c, seconds: mapped(c, nil, c.amount)})
		}
	}
	for _, c := range all {
		c.not = c.objection(columns, skip)
	}
	for _, c := range all {
		c.rate(all, columnNamed(later, c.name))
	}
	slices.SortStableFunc(all, func(a, b *clock) int {
		return cmp.Or(cmp.Compare(min(len(a.not), 1), min(len(b.not), 1)), b.merit-a.merit, b.different-a.different)
	})
	var others []string
	for i, c := range all {
		switch {
		case c.name == preview.PartitionTime && (i > 0 || c.not != ""): // the user has not written it, and will not miss it
		case c.not != "":
			others = append(others, fmt.Sprintf("not %s, because %s", quote(c.name), c.not))
		case i == 0:
			found = c.column
		default:
			others = append(others, quote(c.name)+" would also do")
		}
	}
	if len(others) == 0 {
		return found, ""
	}
	name := "none"
	if found != nil {
		name = quote(found.name)
	}
	if len(others) > clocksNamed {
		others = append(others[:clocksNamed], fmt.Sprintf("%d more have times", len(others)-clocksNamed))
	}
	return found, fmt.Sprintf("time column: %s; %s; choose with --clock COLUMN", name, strings.Join(others, "; "))
}

// clocksNamed bounds the other candidates in a remark.
const clocksNamed = 4

// objection says why the column is not the time of a record, or is empty.
func (c *clock) objection(columns []*column, skip func(*column) bool) string {
	switch {
	case 100*c.present < 95*len(c.codes):
		return fmt.Sprintf("%.0f%% of its values are missing", 100-100*float64(c.present)/float64(len(c.codes)))
	case c.different < 2:
		return "it has one value"
	case c.time:
		return ""
	case c.late:
		return "it seems to be the time of the outcome"
	case c.named(otherTimes...):
		return "its name says otherwise"
	}
	for _, id := range columns {
		if id != c.column && !skip(id) && c.belongsTo(id) {
			return fmt.Sprintf("each %s has only one", quote(id.name))
		}
	}
	return ""
}

// belongsTo reports whether the time is a property of an id that recurs, as the day on which a user has signed up.
func (c *clock) belongsTo(id *column) bool {
	if id.different < 3 || id.numeric() && !id.whole || id.named(occasions...) || id.isTime() || !c.determinedBy(id) {
		return false
	}
	// An id that only ever comes in one run is an occasion, whatever it is called.
	entity := slices.ContainsFunc([][]string{userWords, itemWords}, func(words []string) bool { return idOf([]*column{id}, words) != nil })
	return entity || !c.sorted() && 10*len(slices.Compact(slices.Clone(id.codes))) > 11*len(id.distinct)
}

// sorted reports whether the records are nearly in the order of the time, in either direction. A few files may be out of turn.
func (c *clock) sorted() bool {
	rises, falls := 0, 0
	for r := 1; r < len(c.seconds); r++ {
		if c.seconds[r] > c.seconds[r-1] {
			rises++
		} else if c.seconds[r] < c.seconds[r-1] {
			falls++
		}
	}
	return 4*min(rises, falls) < max(rises, falls)
}

// rate sets the merit. Each sign outweighs all that follow it. later has the column in the validation files, and may be nil.
func (c *clock) rate(all []*clock, later *column) {
	latest := !slices.ContainsFunc(all, func(other *clock) bool { return other != c && other.not == "" && other.mostlyLater(c) })
	plain := !slices.ContainsFunc(wordsOf(c.name), func(w string) bool { return !slices.Contains(clockWords, w) })
	for _, sign := range []bool{c.time, c.name != preview.PartitionTime, !c.named(laterWords...), c.precedes(later), c.sorted(), plain, latest} {
		if c.merit *= 2; sign {
			c.merit++
		}
	}
}

// mostlyLater reports whether the time is after another one in nearly all records.
func (c *clock) mostlyLater(other *clock) bool {
	after := 0
	for r, at := range c.seconds {
		if at > other.seconds[r] {
			after++
		}
	}
	return 10*after > 9*len(c.seconds)
}

// precedes reports whether nearly all of some later records are newer than most of these. later may be nil.
func (c *column) precedes(later *column) bool {
	from, _, ok := c.newest(0.1, false)
	if !ok || later == nil || later.present == 0 {
		return false
	}
	newer, bound := 0, c.amount(from)
	for t, n := range later.counts {
		if later.amount(t) >= bound {
			newer += n
		}
	}
	return 100*newer >= 99*later.present
}

// periodsOf deals out some records by their time: the older half gets the number folds, and the others one fold each in turn.
func (c *column) periodsOf(rows []int) []uint8 {
	times := mapped(c, rows, c.amount)
	sorted := slices.DeleteFunc(slices.Clone(times), math.IsNaN)
	slices.Sort(sorted)
	periods := slices.Repeat([]uint8{folds}, len(rows))
	for k := uint8(0); k < folds && len(sorted) > 0; k++ {
		from := sorted[len(sorted)*(folds+int(k))/(2*folds)]
		for i, at := range times {
			if at >= from && at > sorted[0] {
				periods[i] = k
			}
		}
	}
	return periods
}
