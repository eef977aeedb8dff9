package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/analysis/gate"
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

// judge adds the publishing gate's verdict to the result of a run.
func (a *app) judge(ctx context.Context, s *proto.JobStatus, r *report.Result, f *runFlags) error {
	c, err := gate.CandidateOf(s, "")
	if err != nil {
		return err
	}
	c.Job.Spec.Data.Root = cmp.Or(f.dataRoot, c.Job.Spec.Data.Root)
	if r.Artifact != nil {
		c.Artifact = r.Artifact.Dir
	}
	if r.Gate, err = gate.JudgeOnce(ctx, c); err == nil || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if bucket.Passing(err, false) {
		return err // the run waits, and asks again
	}
	// The model is trained, so the run goes on. A model that could not be checked has not passed.
	fmt.Fprintf(a.err, "%s: %s\n", r.Job, errorText(err))
	if c.Job.Spec.From != nil {
		r.Gate = &report.Verdict{Failures: []report.GateFailure{{Check: gate.Unreadable, Reason: err.Error()}}}
	}
	return nil
}

// gateFailure is the error of a command whose model has failed the publishing gate.
func gateFailure(reasons []string) error {
	return codedError{errors.New("the model has failed the publishing gate:\n" + strings.Join(reasons, "\n")), exitGate}
}
