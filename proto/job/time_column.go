package job

import "cmp"

// A job has one column with the time of a record. The settings that read it default to that column. They are filled in before
// a warm start gives up its holdout by time, which may be all that names it.

// timeColumn returns the column by which the job orders its records, or "".
func (d *Data) timeColumn() string {
	if d.Events != nil {
		return d.Events.Time
	}
	for _, f := range d.Fields {
		if f.Clock {
			return cmp.Or(f.Column, f.Name)
		}
	}
	if d.Holdout != nil {
		return d.Holdout.Column
	}
	return ""
}

// TimeColumn returns the column with the time of a record, or "". Its values need not be dates.
func (j *Job) TimeColumn() string {
	if u := j.Spec.Updates; u != nil && u.TimeColumn != "" {
		return u.TimeColumn
	}
	if delay := j.Spec.Data.LabelDelay; delay != nil {
		return delay.Column
	}
	return j.Spec.Data.timeColumn()
}

// timeSetting is a setting whose default is the time column.
type timeSetting struct {
	path   string
	column *string
}

// timeSettings lists those that the job has. It copies their sections first, which other jobs may share.
func (j *Job) timeSettings() (all []timeSetting) {
	if d := &j.Spec.Data; d.LabelDelay != nil {
		d.LabelDelay = new(*d.LabelDelay)
		all = append(all, timeSetting{"spec.data.label_delay.column", &d.LabelDelay.Column})
	}
	if j.Spec.Updates != nil {
		j.Spec.Updates = new(*j.Spec.Updates)
		all = append(all, timeSetting{"spec.updates.time_column", &j.Spec.Updates.TimeColumn})
	}
	return all
}

func (j *Job) timeDefaults() {
	column := j.Spec.Data.timeColumn()
	for _, s := range j.timeSettings() {
		setDefault(s.column, column)
	}
}

// timeEdits write the result of timeDefaults into a job file.
func (j *Job) timeEdits() (edits []edit) {
	for _, s := range j.timeSettings() {
		if *s.column != "" {
			edits = append(edits, edit{s.path, *s.column})
		}
	}
	return edits
}
