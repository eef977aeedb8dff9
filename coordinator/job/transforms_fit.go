package job

import (
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
)

// Fit is what the training split gives the transform of a field.
type Fit struct {
	Field           string
	Edges           []float32
	Mean, Deviation float32
}

// NeedsFit reports whether the field's transform still lacks its edges, or its mean and deviation.
func (f Field) NeedsFit() bool {
	return f.Transform == TransformQuantile && len(f.Edges) == 0 || f.Transform == TransformStandard && f.Deviation == 0
}

// NeedsFit reports whether any field does.
func (d Data) NeedsFit() bool { return slices.ContainsFunc(d.Fields, Field.NeedsFit) }

// WithFits returns the data with the fits of those fields that need one.
func (d Data) WithFits(fits []Fit) Data {
	d.Fields = slices.Clone(d.Fields)
	for _, fit := range fits {
		if i := fieldNamed(d.Fields, fit.Field); i >= 0 && d.Fields[i].NeedsFit() {
			f := &d.Fields[i]
			f.Edges, f.Mean, f.Deviation = fit.Edges, fit.Mean, fit.Deviation
		}
	}
	return d
}

// WithoutFits returns the data with nothing fitted. Files are decoded in the same way with and without fits.
func (d Data) WithoutFits() Data {
	d.Fields = slices.Clone(d.Fields)
	for i := range d.Fields {
		f := &d.Fields[i]
		f.Edges, f.Mean, f.Deviation = nil, 0, 0
	}
	return d
}

// FittedLike returns the data with the fits that other data have for the same fields, where it has none. A field that
// asks for another number of bins is left to be fitted again.
func (d Data) FittedLike(of Data) Data {
	d.Fields = slices.Clone(d.Fields)
	for i := range d.Fields {
		f := &d.Fields[i]
		if !f.NeedsFit() {
			continue
		}
		k := fieldNamed(of.Fields, f.Name)
		if k < 0 || of.Fields[k].Transform != f.Transform || of.Fields[k].NeedsFit() {
			continue
		}
		if was := of.Fields[k]; was.Bins == f.Bins || was.Bins == 0 && f.Bins == DefaultBins {
			f.Bins, f.Edges, f.Mean, f.Deviation = was.Bins, was.Edges, was.Mean, was.Deviation
		}
	}
	return d
}

// keepBins exempts the tables of quantile fields from min_count and expire_steps. They have few rows, and a lost one
// would leave a hole in the curve.
func keepBins(plan *embedding.Plan, fields []Field) {
	for i := range plan.Tables {
		t := &plan.Tables[i]
		if !t.ComesAndGoes() || slices.ContainsFunc(t.Fields, func(f int) bool { return fields[f].Transform != TransformQuantile }) {
			continue
		}
		t.OOV = t.OOV || slices.Contains(t.Common, embedding.OOVKey)
		t.MinCount, t.ExpireSteps, t.Common = 0, 0, nil
		for _, f := range t.Fields {
			for p := range plan.Fields[f] {
				if part := &plan.Fields[f][p]; part.Table == i {
					part.Common = 0
				}
			}
		}
	}
}
