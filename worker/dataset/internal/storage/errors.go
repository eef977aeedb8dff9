package storage

import (
	"errors"

	"github.com/fathom-train/fathom/ps/bucket"
)

// ErrChanged is wrapped by errors about a file that is not what it was when it was
// found.
var ErrChanged = bucket.ErrChanged

// Fault is something that whoever named a file can mend.
type Fault struct {
	File string // empty when there is none
	Msg  string
}

func (f *Fault) Error() string {
	if f.File == "" {
		return f.Msg
	}
	return f.File + ": " + f.Msg
}

// None is the fault of a place that has no data files yet.
type None struct{ *Fault }

func (n None) Unwrap() error { return n.Fault }

func isNone(err error) bool { return errors.As(err, new(None)) }

// Damaged is the fault of a file that was reached, and cannot be decompressed.
type Damaged struct{ *Fault }

func (d Damaged) Unwrap() error { return d.Fault }
