package train

import (
	"context"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// Beginning is how a job comes to its cluster.
type Beginning struct {
	Resume  bool   // the cluster may have it already
	Restore string // location of the checkpoint to go on from; empty: none
	// Tell says where the job goes on; nil: nobody listens.
	Tell func(format string, args ...any)
}

// begin returns the name of the job to follow.
func (b Beginning) begin(ctx context.Context, c control.API, j *job.Job) (string, error) {
	if b.Tell == nil {
		b.Tell = func(string, ...any) {}
	}
	if b.Resume {
		s, err := c.Status(ctx, j.Metadata.Name)
		switch {
		case err != nil && status.Code(err) != codes.NotFound:
			return "", err
		case err == nil && s.GetPhase() != proto.Phase_PHASE_FAILED && s.GetPhase() != proto.Phase_PHASE_CANCELLED:
			if s.GetEpoch() > 0 {
				b.Tell("%s: continues with epoch %d of %d", s.GetJob(), s.GetEpoch(), s.GetEpochs())
			}
			return s.GetJob(), nil
		case err == nil:
			return b.again(ctx, c, j, s)
		}
		if exist, err := trained.HasCheckpoints(ctx, j); err != nil {
			return "", err
		} else if exist {
			return "", fault.Input(fmt.Errorf("etcd no longer has job %s: its data were lost. Go on from the newest checkpoint in %s: add --from-checkpoint",
				j.Metadata.Name, j.Spec.Checkpoint.Dir))
		}
		// It was killed before the job was there.
	}
	if b.Restore != "" {
		return c.Restore(ctx, j.JSON(), b.Restore)
	}
	return c.Submit(ctx, j.JSON())
}

// again begins a job once more that failed or was cancelled: from its newest
// checkpoint, because its servers have given up its state.
func (b Beginning) again(ctx context.Context, c control.API, j *job.Job, s *proto.JobStatus) (string, error) {
	from, step := s.GetRestoredFrom(), "the checkpoint it began with"
	if all := s.GetCheckpoints(); len(all) > 0 {
		newest := all[len(all)-1]
		from, step = newest.GetLocation(), fmt.Sprintf("step %d", newest.GetStep())
	}
	was := report.Phase(s.GetPhase())
	if from == "" {
		b.Tell("%s: the job is %s and has no checkpoint: it starts from the beginning", s.GetJob(), was)
		return c.Submit(ctx, j.JSON())
	}
	b.Tell("%s: the job is %s; it continues from %s, %s", s.GetJob(), was, step, from)
	return c.Restore(ctx, j.JSON(), from)
}
