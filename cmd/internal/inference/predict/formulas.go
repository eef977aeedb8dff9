package predict

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Formulas watches the values that are copied into a CSV file for those that a spreadsheet would run.
type Formulas struct {
	// Escape puts an apostrophe before them, which makes spreadsheets take them as text.
	Escape bool
	count  uint64
	first  string
}

// cell returns what is written for a value.
func (f *Formulas) cell(value string) string {
	if !isFormula(value) {
		return value
	}
	if f.Escape {
		return "'" + value
	}
	if f.count++; f.count == 1 {
		f.first = strings.Clone(value)
	}
	return value
}

// cells is cell for a record.
func (f *Formulas) cells(values []string) []string {
	all := make([]string, len(values))
	for i, v := range values {
		all[i] = f.cell(v)
	}
	return all
}

// add takes in what another one has found in later values.
func (f *Formulas) add(later Formulas) {
	if f.count == 0 {
		f.first = later.first
	}
	f.count += later.count
}

// Warning tells of the formulas that were written as they are. It is empty if there were none.
func (f *Formulas) Warning() string {
	if f.count == 0 {
		return ""
	}
	return fmt.Sprintf("warning: a spreadsheet would run %s of the values as formulas, such as %q: add --escape-formulas if the output is for one",
		show.Grouped(f.count), show.Clip(f.first, 40))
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
