package publish

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/follower/corrections"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/publish/history"
)

// History implements follower.Storage.
func (*Publisher) History(ctx context.Context, order follower.HistoryOrder) (follower.History, error) {
	return history.Of(ctx, order)
}

// Followed returns what a model store tells of its follower without a cluster, or nil if it has no follower.
func Followed(ctx context.Context, models string) (*proto.Follower, error) {
	f, err := follower.Stored(ctx, new(Publisher), models)
	if f == nil {
		return nil, err
	}
	waiting, err := corrections.Waiting(ctx, models)
	if len(waiting) > 0 {
		f.Trouble = fmt.Sprintf("the follower has not run since %s", waiting[0])
	}
	return f, err
}

// Correct leaves a request to retry or to leave out some files in a model store, for its follower.
func Correct(ctx context.Context, models string, r *proto.FollowRequest) error {
	j, err := newestJob(ctx, models)
	if err != nil {
		return err
	}
	return corrections.Add(ctx, models, corrections.Correction{LeaveOut: r.GetLeaveOut(), Retry: r.GetRetry()}, func(all []corrections.Correction) error {
		if err := follower.CheckCorrections(ctx, models, j, all); err != nil {
			return fault.Input(err)
		}
		return nil
	})
}

// newestJob returns the job of a line's newest model as a training from scratch, which tells whether its follower retrains.
func newestJob(ctx context.Context, models string) (*job.Job, error) {
	line := artifact.LineAt(models)
	name, err := line.Newest(ctx)
	if err != nil || name == "" {
		return new(job.Job), err
	}
	m, err := artifact.ManifestAt(ctx, checkpoint.Join(line.Store, name))
	if err != nil {
		return nil, err
	}
	j, err := job.FromJSON(m.Job)
	if err != nil {
		return nil, err
	}
	j.Spec.From = nil
	return j, nil
}
