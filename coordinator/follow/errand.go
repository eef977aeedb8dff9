package follow

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/analysis/gate"
	"github.com/fathom-train/fathom/worker/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
)

// Errands returns what runs a coordinator's errands on a node. dataRoot is where the node has the job's data; empty: where the job says.
func Errands(dataRoot string) func(context.Context, *proto.Errand) error {
	return func(ctx context.Context, e *proto.Errand) error {
		if e.GetVerifyLocation() != "" {
			return verifier.Errand(ctx, e)
		}
		// The node's role may not allow it to write.
		err := artifact.WithBucket(ctx, e.GetModels(), func(b checkpoint.Bucket) error { return checkpoint.Try(ctx, b) })
		if err != nil {
			return fmt.Errorf("it cannot write to the model store: %w", err)
		}
		defer gemm.SetThreads(gemm.Threads()) // the gate and a budget take all processors
		if e.GetJob() == nil {
			if err := sameStore(ctx, e); err != nil {
				return err
			}
			return add(ctx, e.GetModels(), e.GetName(), e.GetCheckpoint(), adding{dataRoot, e.GetOnce(), true})
		}
		c, err := gate.CandidateOf(e.GetJob(), "")
		if err != nil {
			return err
		}
		if c.Checkpoint, c.Elsewhere = e.GetCheckpoint(), true; dataRoot != "" {
			c.Job.Spec.Data.Root = dataRoot
		}
		if _, err := dataset.Arrivals(ctx, c.Job.Spec.Data); err != nil { // before the export, which may take long
			return err
		}
		_, err = judge(ctx, c, e.GetModels(), e.GetOnce())
		return err
	}
}

// sameStore fails unless the store has what the coordinator has written there before: a path may be that of a volume
// which this node lacks.
func sameStore(ctx context.Context, e *proto.Errand) error {
	sign := "files.json"
	if e.GetOnce() {
		sign = e.GetName() + "/" + report.ResultFile
	}
	return artifact.WithBucket(ctx, e.GetModels(), func(b checkpoint.Bucket) error {
		r, err := b.Open(ctx, sign)
		if err != nil {
			return fmt.Errorf("it does not reach the model store: %w", err)
		}
		return r.Close()
	})
}
