package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/text"
)

// question is a choice that the data cannot make, and in which a wrong guess would ruin the model.
type question struct {
	// column is what it is about. finding continues a sentence that begins with that name, and ends with the flags that answer it.
	column, finding string
	// feature says that a job with its own list of fields has answered it.
	feature bool
}

// String is parsed by the Python package, whose estimators take the last flag for every column of X.
func (q question) String() string { return fmt.Sprintf("%q %s", q.column, q.finding) }

// ask notes a question, unless its column has one already.
func (d *Draft) ask(q question) {
	if !slices.ContainsFunc(d.questions, func(other question) bool { return other.column == q.column }) {
		d.questions = append(d.questions, q)
	}
}

// askAbout notes a question about a label or the role of a column.
func (d *Draft) askAbout(column, format string, a ...any) {
	d.ask(question{column: column, finding: fmt.Sprintf(format, a...)})
}

// askAboutFeature notes a question whose last answer makes a column a feature of some type.
func (d *Draft) askAboutFeature(column, kind, format string, a ...any) {
	d.ask(question{column: column, finding: fmt.Sprintf(format, a...) + ": " + typeFlag(column, kind), feature: true})
}

// typeFlag returns the flag that gives a column a type, ready for a shell.
func typeFlag(column, kind string) string { return "--type " + text.Shell(column) + "=" + kind }

// Unanswered returns an error with all open questions, or nil. Only a job without any may be trained.
func (d *Draft) Unanswered() error {
	if len(d.questions) == 0 {
		return nil
	}
	lines := []string{"the data leave these questions open; answer each one, and try again:"}
	for _, q := range d.questions {
		lines = append(lines, "- "+q.String())
	}
	return fault.Input(errors.New(strings.Join(lines, "\n")))
}

// notes returns the remarks and the open questions.
func (d *Draft) notes() []string {
	all := slices.Clone(d.remarks)
	for _, q := range d.questions {
		all = append(all, "open question: "+q.String())
	}
	return all
}
