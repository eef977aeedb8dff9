package schema

import (
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
)

// Tolerance says how far a file may differ from what its job describes.
type Tolerance int

const (
	// Strict refuses a file that lacks a column.
	Strict Tolerance = iota
	// AbsentColumns reads a feature's column as missing values where a file lacks it.
	AbsentColumns
	// AnyFormat also reads a file that has another format or delimiter than the job's.
	AnyFormat
)

// MayLack reports whether a file that lacks a column is read all the same.
func (s *Schema) MayLack(column string) bool {
	return s.Tolerance >= AbsentColumns && !s.Sparse && !slices.Contains(s.Required, column)
}

// requiredColumns are those without which a record cannot be learned from or judged.
func requiredColumns(d job.Data, s *Schema) []string {
	required := slices.Concat(d.LabelColumns(), d.Shown, []string{s.Label, d.Weight, d.Group})
	if d.Holdout != nil {
		required = append(required, d.Holdout.Group)
	}
	if s.Delayed != nil {
		required = append(required, s.Delayed.Column)
	}
	if task := d.Retrieval(); task != nil && len(task.Item) > 0 { // the item's id is what is predicted
		if i := slices.IndexFunc(s.Fields, func(f Field) bool { return f.Name == task.Item[0] }); i >= 0 {
			required = append(required, s.Fields[i].Column)
		}
	}
	return required
}

// HasColumn reports whether FindColumn finds a column, or several of that name.
func HasColumn(names []string, want string) bool {
	if slices.Contains(names, want) {
		return true
	}
	want = normalName(want)
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(normalName(name), want) })
}
