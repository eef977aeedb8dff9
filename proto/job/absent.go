package job

import "slices"

// A field whose column is absent from an update is the same in all its records, and so acts as a second bias. If it were
// trained, it would take a part of any change of the label's rate, which the model would lose when the column comes back.

// absentFields returns From.Absent, given the fields that no training record has a value of.
func (j *Job) absentFields(empty []string) *[]string {
	if j.Spec.From.NewLayers || j.Spec.Search != nil || !FormatNamed(j.Spec.Data.Format).Columns {
		return nil
	}
	var absent []string
	for _, f := range j.Spec.Data.ResolvedFields() {
		if f.Key == "" && !f.Crossed() && slices.Contains(empty, f.Name) { // a map may well lack a key for a day
			absent = append(absent, f.Name)
		}
	}
	if len(absent) == 0 {
		return nil
	}
	return &absent
}

// RestingFields returns the places of the fields that get no gradient and are not counted: the absent ones, and their crosses.
func (j *Job) RestingFields() (places []int) {
	if j.Spec.From == nil || j.Spec.From.Absent == nil {
		return nil
	}
	absent := func(name string) bool { return slices.Contains(*j.Spec.From.Absent, name) }
	for i, f := range j.Spec.Data.ResolvedFields() {
		if absent(f.Name) || slices.ContainsFunc(f.Cross, absent) {
			places = append(places, i)
		}
	}
	return places
}
