package schema

import "github.com/fathom-train/fathom/worker/dataset/internal/spelling"

// ReadsHourOrDay reports whether the field is a part of a time that another zone often changes.
func (f *Field) ReadsHourOrDay() bool {
	switch f.Part {
	case "hour", "day", "weekday", "yearday", "date":
		return true
	}
	return false
}

// ReadsLocalTimes reports whether the field reads the hour or the day, and was trained only on times without a zone.
func (f *Field) ReadsLocalTimes() bool { return f.ReadsHourOrDay() && f.Forms.Has(spelling.Local) }
