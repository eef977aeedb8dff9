package remote

import (
	"context"
	"time"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Before a node exports a large checkpoint, for the gate or for the store, all nodes sort its ranges (artifact.SortRange). The
// export can do without, so a failure here is only logged.

func worthDividing(m *checkpoint.Manifest) bool {
	return m.Rows() > frontier.SampledRows && len(m.Files) > 1 && !m.Incremental()
}

// sort has the ranges sorted that an errand's export will read.
func (e *Errands) sort(ctx context.Context, order *proto.Errand, m *checkpoint.Manifest, patience time.Duration) {
	if j, err := job.FromJSON(m.Spec); err != nil || j.Spec.Budget.Serves() && (order.GetName() != "" || !j.Gated()) {
		return // only the gate reads the full model of a job with a serving budget
	}
	var orders []*proto.Errand
	err := stored.With(ctx, order.GetCheckpoint(), func(b checkpoint.Bucket) error {
		ranges, err := artifact.Unsorted(ctx, b, m)
		for _, i := range ranges {
			orders = append(orders, &proto.Errand{Checkpoint: order.GetCheckpoint(), SortRange: new(uint32(i))})
		}
		return err
	})
	if err == nil && len(e.Runners()) > 1 {
		last, took := e.last, e.took // which are about exports
		err = e.runAll(ctx, orders, patience, func() {})
		e.last, e.took = last, took
	}
	if err != nil && ctx.Err() == nil {
		e.Log.Warn("one node exports the whole model, because the others could not sort its ranges", "checkpoint", order.GetCheckpoint(), "error", err)
	}
}

// forgetSorted deletes the ranges after the errand that adds the model to its store.
func (e *Errands) forgetSorted(ctx context.Context, order *proto.Errand) {
	if order.GetName() == "" {
		return
	}
	err := stored.With(ctx, order.GetCheckpoint(), func(b checkpoint.Bucket) error { return checkpoint.Delete(ctx, b, artifact.SortedFolder) })
	if err != nil && ctx.Err() == nil {
		e.Log.Warn("the sorted weights stay until their checkpoint is deleted", "checkpoint", order.GetCheckpoint(), "error", err)
	}
}
