// Package fault describes what is wrong or unusual in data, and where: errors that end a job, bad records that are
// left out, and oddities that are only reported.
package fault

import (
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
)

// ErrChanged is wrapped by errors about a file that is not what it was when
// the set was opened. Training on it would not be reproducible.
var ErrChanged = bucket.ErrChanged

// InputError is a fault in the data or in how the job describes it: where it
// is and what was expected. Line and Column count from 1, Column in bytes; 0
// means that the format has no lines or the whole line is meant.
type InputError struct {
	File         string
	Line, Column int
	Msg          string
}

// Error returns "file:line:column: msg", without the parts that are unknown.
func (e *InputError) Error() string {
	var b strings.Builder
	b.WriteString(e.File)
	if e.Line > 0 {
		fmt.Fprintf(&b, ":%d", e.Line)
		if e.Column > 0 {
			fmt.Fprintf(&b, ":%d", e.Column)
		}
	}
	if b.Len() > 0 {
		b.WriteString(": ")
	}
	b.WriteString(e.Msg)
	return b.String()
}

// Caused is an InputError that is not about the content of a file. Cause is one of those in package job.
type Caused struct {
	Err   error
	Cause string
	// Lasts says that no wait can help.
	Lasts bool
}

func (c Caused) Error() string { return c.Err.Error() }

func (c Caused) Unwrap() error { return c.Err }

// JobCause is for the worker, which cannot import this package.
func (c Caused) JobCause() string { return c.Cause }

// Record is one bad record of a record batch.
type Record struct {
	Row int
	// Col is the column of the record batch at fault, -1 for the whole record.
	Col int
	Msg string
}

// Clip quotes a value for a message, at most 40 bytes of it.
func Clip(v string) string {
	if len(v) > 40 {
		return fmt.Sprintf("%q...", v[:40])
	}
	return fmt.Sprintf("%q", v)
}

// Unknown says that name is not among the names, and which one is nearest.
func Unknown(what, name string, names []string) string {
	msg := fmt.Sprintf("no %s %q", what, name)
	if near := text.Nearest(name, names); near != "" {
		msg += fmt.Sprintf(", did you mean %q?", near)
	}
	const most = 20
	list := text.Line(strings.Join(names[:min(len(names), most)], ", "))
	if len(names) > most {
		return fmt.Sprintf("%s (there are %d: %s, ...)", msg, len(names), list)
	}
	return fmt.Sprintf("%s (there are: %s)", msg, list)
}

// Needed words the absence of a column that a model needs. It completes "the record has".
func Needed(column string) string {
	return fmt.Sprintf("no column %q, which every training record had: check its spelling, or set it to null if its value is missing", column)
}
