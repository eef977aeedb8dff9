package dataset

import (
	"errors"

	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
)

// ErrChanged is wrapped by errors about a file that is not what it was when
// the set was opened. Training on it would not be reproducible.
var ErrChanged = fault.ErrChanged

// ErrRange is wrapped by errors about rows that a split does not have.
var ErrRange = errors.New("rows out of range")

// InputError is a fault in the data or in how the job describes it. File, Line and Column say where it is, Msg what
// was expected. Line and Column count from 1, Column in bytes; 0 means that the format has no lines or that the whole
// line is meant. Find it with errors.As.
type InputError = fault.InputError

var errEventLog = &InputError{Msg: "this needs training records, and the job has an event log, whose records only a training builds: see docs/event-logs.md#limits"}
