package follower

import (
	"context"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/bucket"
)

// Reporter is implemented by Surroundings and Publishers that store a report with each model.
type Reporter interface {
	// Observe notes the status of a job that trains, for the curves of its report. It must not block.
	Observe(s *proto.JobStatus)
	// Report writes the result and the report of the remote task's job beside its model, unless they are there.
	Report(ctx context.Context, e *proto.RemoteTask) error
	// Findings returns proto.Publication.Findings for the model at a location.
	Findings(ctx context.Context, model string) ([]byte, error)
}

// findingsMax keeps a job's status within one write to etcd.
const findingsMax = 256 << 10

// observe shows a job, which may be nil, to a Reporter, which may be nil too.
func observe(r Reporter, jobs Jobs, e *Job) error {
	if r == nil || e == nil || e.GetPhase() != proto.Phase_PHASE_TRAINING {
		return nil
	}
	s, err := jobs.Status(e.Number)
	if err == nil {
		r.Observe(s)
	}
	return err
}

// report adds the report to a published model, unless an earlier cluster has trained it.
func (m *Manager) report(ctx context.Context, f *follower, link *chain.Link) error {
	if m.reporter == nil {
		return nil
	}
	order := &proto.RemoteTask{Kind: proto.RemoteTask_KIND_EXPLAIN_MODEL, Checkpoint: link.Checkpoint, Models: f.record.Models, Name: link.Name()}
	err := m.commit(ctx, func(jobs Jobs) (_ *Write, err error) {
		if e := jobs.Named(link.Job); e != nil && e.GetModelHash() == link.Hash {
			order.Job, err = jobs.Status(e.Number)
		}
		return nil, err
	})
	if err == nil && order.Job != nil {
		if err = m.reporter.Report(ctx, order); err != nil && !bucket.Passing(err, false) {
			m.Log.Warn("a model has no report", "model", link.Name(), "error", err)
			return nil // training goes on
		}
	}
	return err
}
