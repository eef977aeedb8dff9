package follower

import (
	"context"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/bucket"
)

// findingsMax keeps a job's status within one write to etcd.
const findingsMax = 256 << 10

// observe shows a job, which may be nil, to the model store, for its report.
func observe(r ModelStore, jobs Jobs, e *Job) error {
	if e == nil || e.GetPhase() != proto.Phase_PHASE_TRAINING {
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
	order := &proto.RemoteTask{Kind: proto.RemoteTask_KIND_EXPLAIN_MODEL, Checkpoint: link.Checkpoint, Models: f.line().Store, Name: link.Name()}
	err := m.commit(ctx, func(jobs Jobs) (_ *Write, err error) {
		if e := jobs.Named(link.Job); e != nil && e.GetModelHash() == link.Hash {
			order.Job, err = jobs.Status(e.Number)
		}
		return nil, err
	})
	if err == nil && order.Job != nil {
		if err = m.Storage.Report(ctx, order); err != nil && !bucket.Passing(err, false) {
			m.Log.Warn("a model has no report", "model", link.Name(), "error", err)
			return nil // training goes on
		}
	}
	return err
}
