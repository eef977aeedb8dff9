package schema

import (
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// ReadsTimes reports whether the values of a field's column must be times, as those of a part or an age.
func (f *Field) ReadsTimes() bool { return f.Part != "" || f.Until != nil }

// addUntil makes the field an age, unless column is empty. read returns the place of a column.
func (f *Field) addUntil(column string, read func(column string) int) {
	if column != "" {
		f.Until = &Field{Name: f.Name, Column: column, TimeFormat: f.TimeFormat, Dated: f.Dated, Col: read(column)}
	}
}

// ReadsHourOrDay reports whether the field is a part of a time that another zone often changes.
func (f *Field) ReadsHourOrDay() bool {
	return slices.Contains([]string{"hour", "day", "weekday", "yearday", "date"}, f.Part)
}

// ReadsLocalTimes reports whether the field reads the hour or the day, and was trained only on times without a zone.
func (f *Field) ReadsLocalTimes() bool { return f.ReadsHourOrDay() && f.Forms.Has(spelling.Local) }
