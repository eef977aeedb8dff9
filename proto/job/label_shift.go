package job

import "github.com/fathom-train/fathom/compute/model"

// LabelShift is a lasting change of the first task's mean label. A model that is trained across it would blame it on whatever
// tells the later records apart, such as their weekdays. So the earlier records are adjusted to today's mean.
type LabelShift struct {
	// Column has the time of a record, and Time is the Unix time of the change.
	Column string `json:"column,omitempty"`
	Time   int64  `json:"time"`
	// Before and After are the mean labels.
	Before float64 `json:"before"`
	After  float64 `json:"after"`
}

func (c *checker) labelShift(d *Data) {
	const path = "spec.data.label_shift"
	switch shift := d.LabelShift; {
	case shift == nil:
	case d.Events != nil || !d.format().Columns || shift.Column == "":
		c.fault(path, "is for tables with a time column: name that column, or remove it")
	case !shift.fits(d):
		c.fault(path, "needs a binary label with two rates between 0 and 1, or an amount with two means above 0")
	}
}

// fits reports whether the first task can be adjusted from one mean to the other.
func (s LabelShift) fits(d *Data) bool {
	kind := d.LabelTasks()[0].Type
	return min(s.Before, s.After) > 0 && (kind == model.Regression || kind == model.Binary && max(s.Before, s.After) < 1)
}

// edits give the shift to a retraining that it applies to.
func (s LabelShift) edits(fresh *Job) []edit {
	s.Column = fresh.TimeColumn()
	if s.Column == "" || !s.fits(&fresh.Spec.Data) {
		return nil
	}
	return []edit{{"spec.data.label_shift", s}}
}

var shiftRules = map[string]rule{
	"spec.data.label_shift":        means("A lasting change of the first task's mean label. A follower fills it in for [its retrainings](calibration.md#after-a-lasting-change). Earlier positives are weighted, and earlier amounts are scaled, to the new mean."),
	"spec.data.label_shift.column": means("The column with the time of a record."),
	"spec.data.label_shift.time":   means("The Unix time of the change.").in(0, 1<<40),
	"spec.data.label_shift.before": means("The mean label before it.").in(0, 1e38),
	"spec.data.label_shift.after":  means("The mean label of the newest periods.").in(0, 1e38),
}
