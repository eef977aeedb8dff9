package predict

import (
	"strings"

	"github.com/fathom-train/fathom/worker/dataset"
)

// Formulas keeps a spreadsheet from running the values that are copied into a CSV file. An apostrophe before a value makes it text.
// A formula that can call a function, a program or another file always gets one.
type Formulas struct {
	// Escape adds the apostrophe to harmless formulas too. Ids such as @ann look like those, and a join needs them unchanged.
	Escape bool
}

// cell returns what is written for a value.
func (f Formulas) cell(value string) string {
	if isFormula(value) && (f.Escape || strings.ContainsAny(value, "(|!")) {
		return "'" + value
	}
	return value
}

// cells is cell for a record.
func (f Formulas) cells(values []string) []string {
	all := make([]string, len(values))
	for i, v := range values {
		all[i] = f.cell(v)
	}
	return all
}

// isFormula reports whether a value begins like a formula. Signed numbers and a sign alone are harmless.
func isFormula(value string) bool {
	value = strings.TrimSpace(value) // spreadsheets may trim it too
	if len(value) < 2 || strings.IndexByte("=+-@", value[0]) < 0 {
		return false
	}
	_, err := dataset.ParseNumber(value)
	return err != nil
}
