package remote

import (
	"context"
	"time"

	"github.com/fathom-train/fathom/coordinator/frontier"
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

// sort has the ranges sorted that a remote task's export will read.
func (d *Dispatcher) sort(ctx context.Context, order *proto.RemoteTask, m *checkpoint.Manifest, timeout time.Duration) {
	if j, err := job.FromJSON(m.Spec); err != nil || j.Spec.Budget.Serves() && (order.GetKind() == proto.RemoteTask_KIND_ADD_MODEL || !j.Gated()) {
		return // only the gate reads the full model of a job with a serving budget
	}
	var orders []*proto.RemoteTask
	err := checkpoint.With(ctx, order.GetCheckpoint(), func(b checkpoint.Bucket) error {
		ranges, err := artifact.Unsorted(ctx, b, m)
		for _, i := range ranges {
			orders = append(orders, &proto.RemoteTask{Kind: proto.RemoteTask_KIND_SORT_RANGE, Checkpoint: order.GetCheckpoint(), SortRange: uint32(i)})
		}
		return err
	})
	if err == nil && len(d.Runners()) > 1 {
		last, took := d.last, d.took // which are about exports
		err = d.runAll(ctx, orders, timeout)
		d.last, d.took = last, took
	}
	if err != nil && ctx.Err() == nil {
		d.Log.Warn("one node exports the whole model, because the others could not sort its ranges", "checkpoint", order.GetCheckpoint(), "error", err)
	}
}

// forgetSorted deletes the ranges after the remote task that adds the model to its store.
func (d *Dispatcher) forgetSorted(ctx context.Context, order *proto.RemoteTask) {
	if order.GetKind() != proto.RemoteTask_KIND_ADD_MODEL {
		return
	}
	err := checkpoint.With(ctx, order.GetCheckpoint(), func(b checkpoint.Bucket) error { return checkpoint.Delete(ctx, b, artifact.SortedFolder) })
	if err != nil && ctx.Err() == nil {
		d.Log.Warn("the sorted weights stay until their checkpoint is deleted", "checkpoint", order.GetCheckpoint(), "error", err)
	}
}
