package request

import (
	"slices"

	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
)

// ID returns the value as a text for dataset.IDs.Key.
func (x Value) ID() string {
	text, _ := x.appendText(nil) // a missing one has none
	return string(text)
}

// Rounded reports whether the value is a float that is too large to tell whole numbers apart.
func (x Value) Rounded() bool { return x.kind == valueFloat && encode.Rounded(x.float, x.bits) }

// ReadsIDs reports whether a field takes the values of a column for categories.
func (v *Values) ReadsIDs(column int) bool {
	return slices.ContainsFunc(v.readers[column], func(i int) bool {
		f := &v.e.Schema.Fields[i]
		return !f.Numeric && !f.Words && f.Part == ""
	})
}
