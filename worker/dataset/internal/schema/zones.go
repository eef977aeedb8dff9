package schema

import (
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// ReadsHourOrDay reports whether the field is a part of a time that another zone often changes.
func (f *Field) ReadsHourOrDay() bool {
	return slices.Contains([]string{"hour", "day", "weekday", "yearday", "date"}, f.Part)
}

// ReadsLocalTimes reports whether the field reads the hour or the day, and was trained only on times without a zone.
func (f *Field) ReadsLocalTimes() bool { return f.ReadsHourOrDay() && f.Forms.Has(spelling.Local) }
