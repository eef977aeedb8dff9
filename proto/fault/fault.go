// Package fault marks errors that are the caller's: the command line, the job or the data
// cannot be used, whatever is tried. The program ends with exit code 64 then, which tells
// whoever supervises it not to start it again.
package fault

import "errors"

type input struct{ error }

func (e input) Unwrap() error { return e.error }

// Input marks err, which keeps its text.
func Input(err error) error { return input{err} }

// IsInput reports whether err or an error within it is marked.
func IsInput(err error) bool {
	return errors.As(err, new(input))
}
