package job

import "slices"

// WithForms returns the data with the Forms of the fields, by their names, that a model's manifest has recorded.
// Fields that give their own keep them.
func (d Data) WithForms(forms map[string]string) Data {
	d.Fields = slices.Clone(d.Fields)
	for i, f := range d.Fields {
		if f.Forms == "" {
			d.Fields[i].Forms = forms[f.Name]
		}
	}
	return d
}

// keepForms makes a warm start read values as the earlier model spelled them, so that they find its rows.
func (j *Job) keepForms(before *Job) {
	forms := map[string]string{}
	for _, f := range before.Spec.Data.Fields {
		if slices.ContainsFunc(j.Spec.Data.Fields, func(now Field) bool { return now.Name == f.Name && now.Type == f.Type }) {
			forms[f.Name] = f.Forms
		}
	}
	j.Spec.Data = j.Spec.Data.WithForms(forms)
}
