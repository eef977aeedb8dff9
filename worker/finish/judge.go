package finish

import (
	"context"
	"errors"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/report"
)

// Judge runs the publishing gate on a task's job. elsewhere is as in gate.Candidate.
func (x *Exporter) Judge(ctx context.Context, e *proto.RemoteTask, elsewhere bool) (v *report.Verdict, err error) {
	if err := x.lock(ctx); err != nil {
		return nil, err
	}
	defer x.mu.Unlock()
	m, err := New(e.GetJob(), x.DataRoot)
	if err != nil {
		return nil, err
	}
	m.Checkpoint, m.Followed, m.Elsewhere = e.GetCheckpoint(), !e.GetOnce(), elsewhere
	if stored, err := gate.Stored(ctx, m.Checkpoint); err != nil {
		return nil, err
	} else if elsewhere && stored == nil {
		if _, err := discovery.Arrivals(ctx, m.Job.Spec.Data); err != nil { // before the export, which may take long
			return nil, err
		}
	}
	models := e.GetModels()
	if models != "" { // the export then serves the store too
		m.Open = func(ctx context.Context, location string) (*artifact.Artifact, error) {
			if location != m.Checkpoint {
				return x.current(ctx, models, m.Job.Spec.From.Published().StateHash)
			}
			s, err := x.stage(ctx, models, location)
			if err != nil {
				return nil, err
			}
			return x.open(ctx, s)
		}
	}
	if v, err = x.JudgeFor(ctx, m, models, ""); err != nil || v.Failed() {
		err = errors.Join(err, x.unstage())
	}
	return v, err
}

// JudgeFor returns the verdict on a model that is to enter a store, which may be empty. notes is as in gate.Candidate.
func (x *Exporter) JudgeFor(ctx context.Context, m *Model, models, notes string) (*report.Verdict, error) {
	c, from := m.Candidate, m.Job.Spec.From
	c.Notes = notes
	if models != "" && !c.Followed {
		name, current, err := x.newest(ctx, models)
		if err != nil {
			return nil, err
		}
		// An update of an event log may have too few events for a recall.
		if current != nil && (from == nil || current.StateHash != from.StateHash && m.Job.Spec.Data.Events == nil) {
			c.Replaces = checkpoint.Join(models, name)
		}
	}
	return gate.Judge(m.snapshot.Pin(ctx), c)
}
