package engine

import "runtime/debug"

// Fault is a panic while records were scored.
type Fault struct {
	// Why is the value of the panic, and Stack its stack trace.
	Why   any
	Stack []byte
}

func (*Fault) Error() string {
	return "scoring failed because of a bug in fathom: please report it with the details from the server's log"
}

// guard returns a panic of score as an error. Otherwise the other requests of the batch would wait forever,
// and the scorer would be lost.
func (m *Model) guard(score func() ([]float32, error)) (scores []float32, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = &Fault{Why: p, Stack: debug.Stack()}
		}
	}()
	err = m.cache.guard(func() (err error) {
		scores, err = score()
		return err
	})
	return scores, err
}
