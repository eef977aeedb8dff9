package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker"
	"github.com/fathom-train/fathom/worker/dataset"
)

// The exit codes. 64 is sysexits' EX_USAGE: whoever supervises the process must
// not try the same thing again.
const (
	exitDone        = 0
	exitFailed      = 1
	exitInput       = 64
	exitGate        = 65 // EX_DATAERR: the model has failed the publishing gate, or files wait for a person
	exitInterrupted = 130
)

// usageError is a command line that was not accepted.
type usageError struct {
	error
	use string // how the command is called
}

func (e usageError) Unwrap() error { return e.error }

// errInterrupted is what a command returns when a signal ended it.
var errInterrupted = errors.New("interrupted")

// exitCode maps an error to the process's exit code.
func exitCode(err error) int {
	var coded codedError
	switch {
	case err == nil:
		return exitDone
	case errors.Is(err, errInterrupted):
		return exitInterrupted
	case errors.As(err, &coded):
		return coded.code
	case errors.Is(err, worker.ErrRetryable):
		return exitTempFail
	case bucket.Passing(err, false):
		return exitFailed
	case errors.Is(err, worker.ErrJobFailed):
		return exitInput // nothing that a restart of the worker changes
	case fault.IsInput(err), errors.Is(err, artifact.ErrCompact), errors.As(err, new(usageError)), errors.As(err, new(*job.Faults)), errors.As(err, new(*dataset.InputError)):
		return exitInput
	}
	switch rpcStatus(err).Code() {
	case codes.InvalidArgument, codes.PermissionDenied: // asked again, the answer is the same
		return exitInput
	}
	return exitFailed
}

// tellError writes the error, one line per fault, in the words of the command line.
func tellError(w io.Writer, err error) {
	if err == nil {
		return
	}
	w = progress.Prose(w)
	for line := range strings.Lines(errorText(err)) {
		if line = strings.TrimSpace(line); line != "" {
			fmt.Fprintln(w, "fathom: "+line)
		}
	}
	if usage, ok := errors.AsType[usageError](err); ok {
		fmt.Fprintln(w, "fathom: usage: "+usage.use+"; --help says more")
	}
}

// errorText is the error's text without the transport's decoration. What it quotes
// of users and of their files writes nothing else on a terminal, and the name of a
// file stays in its line.
func errorText(err error) string {
	message := err.Error()
	if s := rpcStatus(err); s.Code() != codes.OK {
		message = strings.Replace(message, s.Err().Error(), rpcMessage(s), 1)
	}
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		message = strings.ReplaceAll(message, file.Path, text.Line(file.Path))
	}
	return text.Lines(message)
}

// rpcStatus returns the gRPC status somewhere in err, or an OK status.
func rpcStatus(err error) *status.Status {
	var s interface{ GRPCStatus() *status.Status }
	if errors.As(err, &s) {
		return s.GRPCStatus()
	}
	return status.New(codes.OK, "")
}

func rpcMessage(s *status.Status) string {
	if s.Message() == "" {
		return strings.ToLower(s.Code().String())
	}
	// gRPC wraps why it could not connect in a text of its own.
	if _, cause, ok := strings.Cut(s.Message(), "Error while dialing: "); ok {
		return strings.TrimSuffix(cause, `"`)
	}
	return s.Message()
}
