package schema

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// A table of many files has columns that come and go, and folders that stand for a time.

// withoutAdded leaves out the columns that the first file lacks. Event logs and catalogs need their columns in every file.
func withoutAdded(columns []*column, t *preview.Table) []*column {
	return slices.DeleteFunc(columns, func(c *column) bool {
		return slices.ContainsFunc(t.Partial, func(p preview.PartialColumn) bool { return p.Name == c.name && p.Since != "" })
	})
}

// checkPartial refuses a file that lacks a label, the weights or the groups, as training would.
func (d *Draft) checkPartial(t *preview.Table) error {
	for _, p := range t.Partial {
		if p.Name == d.data.Weight || p.Name == d.data.Group || slices.ContainsFunc(d.labels, func(l *label) bool { return l.name == p.Name }) {
			return p.Required
		}
	}
	return nil
}

// spareTimes returns the columns of folders that only repeat the date of a clock, which may be nil. As features they would
// make the model depend on the table's layout, and every request would need them.
func spareTimes(columns []*column, t *preview.Table, clock *column) (names []string) {
	for _, c := range columns {
		switch {
		case c == clock:
		case c.name == preview.PartitionTime:
			names = append(names, c.name)
			if c.onTheDayOf(clock) {
				names = append(names, t.TimeParts[:min(len(t.TimeParts), 3)]...) // the clock may lack the hour
			}
		case slices.Contains(t.Partitions, c.name) && c.onTheDayOf(clock):
			names = append(names, c.name)
		}
	}
	return names
}

// onTheDayOf reports whether a column has the date of a clock in most records, in whichever time zone.
func (c *column) onTheDayOf(clock *column) bool {
	if clock == nil || !c.isTime() {
		return false
	}
	format, clockFormat := c.timeFormat(), clock.timeFormat()
	near := 0
	for r, text := range c.textsOf(nil) {
		day, ok := dataset.ParseTime(text, format, "")
		if at, dated := dataset.ParseTime(clock.textOf(r), clockFormat, ""); ok && dated && at.Sub(day).Abs() < 48*time.Hour {
			near++
		}
	}
	return 2*near > len(c.codes)
}

// partialNamed bounds the remarks on columns that come and go.
const partialNamed = 8

// describeTable remarks on the time of the folders, and on the columns that only some files have.
func (d *Draft) describeTable(t *preview.Table, columns []*column) {
	if d.clock == preview.PartitionTime && len(t.TimeParts) > 0 {
		remark := fmt.Sprintf("the folders %s give the time of a record, as the column %s", strings.Join(t.TimeParts, ", "), d.clock)
		if d.reads(d.clock) {
			remark += "; records to score need such folders, or that column"
		}
		d.remarks = append(d.remarks, remark)
	}
	for _, p := range t.Partial[:min(len(t.Partial), partialNamed)] {
		remark := quote(p.Name) + " " + lifetime(p, columnNamed(columns, p.Name), columnNamed(columns, d.clock))
		if d.reads(p.Name) {
			remark += fmt.Sprintf("; its values are missing in the other files, and --type %s=drop leaves it out", quote(p.Name))
		}
		d.remarks = append(d.remarks, remark)
	}
	if more := len(t.Partial) - partialNamed; more > 0 {
		d.tell("%d more columns are only in some of the files", more)
	}
}

// reads reports whether the model needs a column.
func (d *Draft) reads(name string) bool {
	return slices.ContainsFunc(d.fields, func(f field) bool { return !f.left && !f.Unused && f.of != nil && f.of.name == name })
}

// lifetime says from or until when a column exists: by the clock, which may be nil, or else by the files.
func lifetime(p preview.PartialColumn, c, clock *column) string {
	since, until := p.Since, p.Until
	if clock != nil && clock != c && c.present > 0 {
		since, until = spanOf(c, clock)
	}
	switch {
	case since != "" && until != "":
		return fmt.Sprintf("exists only from %s until %s", since, until)
	case since != "":
		return fmt.Sprintf("exists only from %s on", since)
	case until != "":
		return "exists only until " + until
	}
	return "is absent from some of the files"
}

// spanOf returns the times of the oldest and of the newest record with a value in a column. Either is empty if hardly any
// record lies beyond it.
func spanOf(c, clock *column) (since, until string) {
	var with, without []string
	for r, at := range clock.textsOf(nil) {
		switch {
		case at == "":
		case c.has(r):
			with = append(with, at)
		default:
			without = append(without, at)
		}
	}
	if len(with) == 0 {
		return "", ""
	}
	oldest := slices.MinFunc(with, clock.order)
	newest := slices.MaxFunc(with, clock.order)
	if count(without, func(at string) bool { return clock.order(at, oldest) < 0 }) >= often {
		since = oldest
	}
	if count(without, func(at string) bool { return clock.order(at, newest) > 0 }) >= often {
		until = newest
	}
	return since, until
}
