package models

import (
	"context"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/identity"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/budget"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// obeyGate refuses a model that the verdict holds back, or without failOnGate warns of it.
func obeyGate(a *app.App, v *report.Verdict, failOnGate bool) error {
	if !v.HoldsBack() {
		return nil
	}
	if failOnGate {
		return fmt.Errorf("the model is held back; %s\n%w", app.AcceptingExport, app.GateFailure(v.Reasons()))
	}
	a.Warn(v.Reasons()...)
	return nil
}

// exportCheckpoint exports a checkpoint, or the newest one in a folder.
func exportCheckpoint(ctx context.Context, a *app.App, from, dir string, o budget.Options, failOnGate bool) (*artifact.Manifest, error) {
	_, location, err := trained.NewestCheckpoint(ctx, from)
	if err != nil {
		return nil, err
	}
	verdict, err := gate.Stored(ctx, location)
	if err != nil {
		return nil, err
	}
	if err := obeyGate(a, verdict, failOnGate); err != nil {
		return nil, err
	}
	return budget.Export(ctx, from, dir, o)
}

// exportJob exports a job by its name; the empty name means the newest.
func exportJob(ctx context.Context, a *app.App, c control.API, self *identity.Source, name, dir string, o budget.Options, failOnGate bool) (*artifact.Manifest, error) {
	s, err := c.Status(ctx, name)
	if err != nil {
		return nil, err
	}
	a.TellWhose(s)
	if s.GetModelHash() != "" && !control.Ended(s.GetPhase()) { // it is trained, and lacks only its verdict
		fmt.Fprintf(a.Err, "%s: waits for the job's end\n", s.GetJob())
		err := c.Watch(ctx, control.NameOf(s), func(now *proto.JobStatus) error {
			s = now
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	switch s.GetPhase() {
	case proto.Phase_PHASE_DONE:
		m, err := finish.New(s, o.Root)
		if err != nil {
			return nil, err
		}
		if err := obeyGate(a, m.Result.Gate, failOnGate); err != nil {
			return nil, err
		}
		return m.Export(ctx, dir, o, func() (*artifact.Manifest, error) {
			if _, err := c.Groups(ctx, control.NameOf(s)); (!app.IsSubmitter(self) || m.Checkpoint == "") && status.Code(err) != codes.FailedPrecondition {
				return a.ExportServers(ctx, c, self, s, dir, func(float64) {})
			}
			if why := s.GetCheckpointError(); m.Checkpoint == "" && why != "" {
				return nil, fmt.Errorf("the servers do not hold job %s any more, and no checkpoint has its model: %s; train it again", s.GetJob(), why)
			}
			if m.Checkpoint == "" {
				return nil, fmt.Errorf("the servers do not hold job %s any more, and no checkpoint has its model: train it again with spec.checkpoint.dir or --publish", s.GetJob())
			}
			return budget.Export(ctx, m.Checkpoint, dir, o)
		})
	case proto.Phase_PHASE_FAILED, proto.Phase_PHASE_CANCELLED:
		return nil, fault.Input(fmt.Errorf("job %s has no trained model: it is %s; export its newest checkpoint with --checkpoint", s.GetJob(), report.Phase(s.GetPhase())))
	}
	// Training continues on the servers, so only a checkpoint has a consistent state.
	info, err := c.Checkpoint(ctx, &proto.CheckpointRequest{Job: control.NameOf(s)})
	if err != nil {
		return nil, err
	}
	return budget.Export(ctx, info.GetLocation(), dir, o)
}
