package app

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
	"github.com/fathom-train/fathom/ps/machine"
	"github.com/fathom-train/fathom/worker"
	"github.com/fathom-train/fathom/worker/dataset"
)

// The exit codes. 64 is sysexits' EX_USAGE: whoever supervises the process must
// not try the same thing again.
const (
	ExitDone        = 0
	ExitFailed      = 1
	ExitInput       = 64
	ExitGate        = 65 // EX_DATAERR: the model has failed the publishing gate, or files wait for a person
	exitUnavailable = 69 // EX_UNAVAILABLE: the Kubernetes cluster does not answer
	ExitTempFail    = 75 // EX_TEMPFAIL: another attempt may succeed
	ExitInterrupted = 130
)

// usageError is a command line that was not accepted.
type usageError struct {
	error
	use string // how the command is called
}

func (e usageError) Unwrap() error { return e.error }

// WithUsage marks err as a fault of the command line, whose correct form is use.
func WithUsage(err error, use string) error { return usageError{err, use} }

// ErrInterrupted is what a command returns when a signal ended it.
var ErrInterrupted = errors.New("interrupted")

// ExitCode maps an error to the process's exit code.
func ExitCode(err error) int {
	var coded codedError
	switch {
	case err == nil:
		return ExitDone
	case errors.Is(err, ErrInterrupted):
		return ExitInterrupted
	case errors.As(err, &coded):
		return coded.code
	case errors.Is(err, worker.ErrRetryable):
		return ExitTempFail
	case bucket.Passing(err, false):
		return ExitFailed
	case errors.Is(err, worker.ErrJobFailed):
		return ExitInput // nothing that a restart of the worker changes
	case fault.IsInput(err), errors.Is(err, artifact.ErrCompact), errors.As(err, new(usageError)), errors.As(err, new(*job.Faults)), errors.As(err, new(*dataset.InputError)):
		return ExitInput
	}
	switch RPCStatus(err).Code() {
	case codes.InvalidArgument, codes.PermissionDenied: // asked again, the answer is the same
		return ExitInput
	}
	return ExitFailed
}

// TellError writes the error, one line per fault, in the words of the command line.
func TellError(w io.Writer, err error) {
	if err == nil {
		return
	}
	w = progress.Prose(w)
	for line := range strings.Lines(ErrorText(err)) {
		if line = strings.TrimSpace(line); line != "" {
			fmt.Fprintln(w, "fathom: "+line)
		}
	}
	if limit := machine.LimitBehind(err.Error()); limit != "" {
		fmt.Fprintln(w, "fathom: "+limit)
	}
	if usage, ok := errors.AsType[usageError](err); ok {
		fmt.Fprintln(w, "fathom: usage: "+usage.use+"; --help says more")
	}
}

// ErrorText is the error's text without the transport's decoration. What it quotes
// of users and of their files writes nothing else on a terminal, and the name of a
// file stays in its line.
func ErrorText(err error) string {
	message := err.Error()
	if s := RPCStatus(err); s.Code() != codes.OK {
		message = strings.Replace(message, s.Err().Error(), rpcMessage(s), 1)
	}
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		message = strings.ReplaceAll(message, file.Path, text.Line(file.Path))
	}
	return text.Lines(message)
}

// RPCStatus returns the gRPC status somewhere in err, or an OK status.
func RPCStatus(err error) *status.Status {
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

// IsNotFound reports whether err has the gRPC status NotFound.
func IsNotFound(err error) bool { return RPCStatus(err).Code() == codes.NotFound }

// codedError ends the process with a code of its own.
type codedError struct {
	error
	code int
}

func (e codedError) Unwrap() error { return e.error }

// WithExitCode returns an error that ends the process with the given code.
func WithExitCode(err error, code int) error { return codedError{err, code} }

// AcceptingExport says how to get a model that the publishing gate holds back on a cluster or in a checkpoint.
const AcceptingExport = "to accept it, give fathom export the flag --fail-on-gate=false"

// GateFailure is the error of a command whose model has failed the publishing gate.
func GateFailure(reasons []string) error {
	return WithExitCode(errors.New("the model has failed the publishing gate:\n"+strings.Join(reasons, "\n")), ExitGate)
}
