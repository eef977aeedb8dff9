package job

// By default, a numeric column without a transform gets quantile bins. Unscaled, a price would drown the other
// fields. Field.TransformByDefault lets a job that has begun with another transform keep that.

// openTransforms gives the plain numbers their transform.
func (d *Data) openTransforms() {
	if !d.format().Columns { // the values of sparse formats are weights
		return
	}
	for i := range d.Fields {
		if f := &d.Fields[i]; f.Type == "numeric" && f.Transform == "" && f.Sequence == "" {
			f.Transform, f.TransformByDefault = TransformQuantile, true
		}
	}
}

// keepTransforms gives the plain numbers the transforms that they have in an earlier job. d must not share its fields.
func (d *Data) keepTransforms(before *Data) {
	for i := range d.Fields {
		f := &d.Fields[i]
		k := fieldNamed(before.Fields, f.Name)
		if k >= 0 { // its rows were learned for that weight
			f.EdgeWeight = before.Fields[k].EdgeWeight
		}
		if !f.TransformByDefault || k < 0 || before.Fields[k].Type != f.Type {
			continue
		}
		if was := before.Fields[k]; was.Transform != f.Transform {
			f.Transform, f.Bins, f.Edges, f.TransformByDefault = was.Transform, 0, nil, false
		}
	}
}
