package cli

import (
	"errors"
	"strings"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
)

// checkGated refuses --fail-on-gate for a job that gets no verdict.
func (f *runFlags) checkGated(j *job.Job) error {
	switch {
	case !f.failOnGate:
	case j.Spec.From == nil:
		return fault.Input(errors.New("--fail-on-gate needs --from: a model from scratch has nothing to be compared with"))
	case !j.Gated():
		return fault.Input(errors.New("--fail-on-gate needs the publishing gate, which is off for generated data and with spec.gate.enabled: false"))
	}
	return nil
}

// gateFailure is the error of a command whose model has failed the publishing gate.
func gateFailure(reasons []string) error {
	return codedError{errors.New("the model has failed the publishing gate:\n" + strings.Join(reasons, "\n")), exitGate}
}
