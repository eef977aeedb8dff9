package gate

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/worker/report"
)

// A model may be left guessing by a lost column, by new ids, or by a day on which other causes are at work. That looks like scrambled
// labels. The records themselves tell the two apart: scrambled labels depend on no field.

// withInputsOf leaves out the files in which the model had a field that it mostly lacks in m. The checks of missing and unknown
// values judge that change.
func (c checks) withInputsOf(m *measured, h history) history {
	usual, _ := h.usualAUC()
	h.modelAUC = cmp.Or(h.modelAUC, usual)
	h.files = slices.DeleteFunc(slices.Clone(h.files), func(f report.FileStats) bool {
		return mostlyMore(m.Missing, f.Missing) || c.Accepts() && mostlyMore(m.Unknown, f.Unknown)
	})
	return h
}

// mostlyMore reports whether the share of some field has risen by over half of the records.
func mostlyMore(now, was map[string]float64) bool {
	for field, share := range was {
		if now[field] > share+0.5 {
			return true
		}
	}
	return false
}
