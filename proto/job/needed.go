package job

import (
	"cmp"
	"slices"
)

// WithNeeded returns the data of a trained model with Needed. A column is needed if an input that reads it had a value in
// every training record, because the model has then learned nothing about its absence. neverMissing has such fields.
func (d Data) WithNeeded(neverMissing map[string]bool) Data {
	d.Needed = nil
	if FormatNamed(d.Format).Sparse() { // leaving a feature out is how these formats write 0
		return d
	}
	crossed := map[string]bool{}
	for _, f := range d.Fields {
		for _, member := range f.Cross {
			crossed[member] = true
		}
	}
	for _, f := range d.ResolvedFields() {
		used := !f.Unused || crossed[f.Name]
		if !used || !neverMissing[f.Name] || f.Crossed() || f.ScoringValue != "" {
			continue
		}
		d.Needed = append(d.Needed, f.Column)
		if f.Until != "" {
			d.Needed = append(d.Needed, f.Until)
		}
	}
	for _, in := range d.Dense {
		if in.Trained != (TrainedNumbers{}) && in.Trained.Missing == 0 {
			d.Needed = append(d.Needed, cmp.Or(in.Column, in.Name))
		}
	}
	slices.Sort(d.Needed)
	d.Needed = slices.Compact(d.Needed)
	return d
}

// Needs reports whether a column is one of Needed.
func (d *Data) Needs(column string) bool {
	_, found := slices.BinarySearch(d.Needed, column)
	return found
}
