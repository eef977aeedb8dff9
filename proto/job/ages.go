package job

import (
	"cmp"
	"slices"
)

// Columns returns the columns that the field reads: none for a cross, two for an age, and otherwise one.
func (f Field) Columns() []string {
	switch {
	case f.Crossed():
		return nil
	case f.Until != "":
		return []string{cmp.Or(f.Column, f.Name), f.Until}
	}
	return []string{cmp.Or(f.Column, f.Name)}
}

// age checks a field with Until.
func (c *checker) age(path string, d *Data, f Field) {
	c.needsColumns(path, d)
	switch {
	case f.Type != "numeric":
		c.fault(path, "an age is a number: add type: numeric")
	case f.Clock || f.Key+f.Sequence+f.ScoringValue != "":
		c.fault(path, "an age is one number from two times: remove clock, key, sequence and scoring_value")
	case len(f.Until) > nameBytesMax:
		c.fault(path, "more than %d bytes", nameBytesMax)
	case f.Until == f.Column:
		c.fault(path, "%q is the field's own column, so the age is always 0: name the other time", short(f.Until))
	case slices.Contains(d.LabelColumns(), f.Until):
		c.fault(path, "%q is the label: the model would see the answer", short(f.Until))
	}
	for _, column := range f.Columns() {
		replaces := func(other Field) bool {
			return other.Name != f.Name && other.Column == column && other.Key+other.Weights+other.ScoringValue != ""
		}
		hasVectors := func(in DenseInput) bool { return in.Column == column && in.Size > 1 }
		if slices.ContainsFunc(d.Fields, replaces) || slices.ContainsFunc(d.Dense, hasVectors) {
			c.fault(path, "another input reads %q as a map or a vector, or gives it a scoring_value: an age needs two columns of times", short(column))
		}
	}
}
