package publish

import (
	"context"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/report"
)

// Verdict implements follower.Storage.
func (p *Publisher) Verdict(ctx context.Context, e *proto.RemoteTask) ([]byte, error) {
	if e.GetModels() != "" { // publishing repeats an attempt that fails, and finds out whether a checkpoint is damaged
		p.dispatcher.Load().Delegate(ctx, e)
		v, err := p.exporter.Judge(ctx, e, true)
		if err != nil {
			return nil, err
		}
		return v.ForStatus()
	}
	m, err := finish.New(e.GetJob(), "")
	if err != nil {
		return nil, err
	}
	if e.GetCheckpoint() != "" { // a coordinator that publishes nothing need not have the data
		p.dispatcher.Load().Judge(ctx, e)
	}
	v, failure := p.exporter.Judge(ctx, e, false)
	if err := m.SetVerdict(ctx, v, failure, m.Job.Spec.From != nil); err != nil {
		return nil, err
	}
	return m.Result.Gate.ForStatus()
}

// judge returns the verdict on a model that is to be published. That is the stored one, unless the job's own stage has failed,
// or the store has got another model since.
func (p *Publisher) judge(ctx context.Context, e *proto.RemoteTask) (*report.Verdict, error) {
	stored, err := gate.Stored(ctx, e.GetCheckpoint())
	if err != nil {
		return nil, err
	}
	if stored == nil {
		p.dispatcher.Load().Delegate(ctx, e)
	}
	return p.exporter.Judge(ctx, e, false)
}
