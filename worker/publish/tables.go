package publish

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log/slog"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset"
	"github.com/fathom-train/fathom/worker/dataset/discovery"
	"github.com/fathom-train/fathom/worker/gate"
)

// Span implements follower.Storage.
func (*Publisher) Span(ctx context.Context, j *job.Job, f chain.File) (timespan.Span, error) {
	span, err := dataset.Inventory{}.SpanOf(ctx, j, discovery.Arrived{Name: f.Name, Size: f.Size})
	if err != nil && ctx.Err() == nil && !bucket.Passing(err, false) { // a coordinator may lack the scratch space that a worker has
		slog.Warn("the times of a file cannot be read here, so only its name dates it", "file", gate.Name(f.Name), "error", err)
		return timespan.NameSpan(f.Name), nil
	}
	return span, err
}

// Select implements follower.Storage.
func (*Publisher) Select(ctx context.Context, d job.Data, names []string) (patterns []string, snapshot []byte, err error) {
	return discovery.Select(ctx, d, names)
}

// Periods implements follower.Storage.
func (*Publisher) Periods(ctx context.Context, checkpoint string) ([]chain.Finding, error) {
	found, err := gate.Periods(ctx, checkpoint)
	return findingsOf(found), err
}

// LabelShift implements follower.Storage.
func (*Publisher) LabelShift(ctx context.Context, checkpoint string) (job.LabelShift, error) {
	return gate.LabelShift(ctx, checkpoint)
}

// Review implements follower.Storage.
func (p *Publisher) Review(ctx context.Context, models string, j *job.Job, periods [][]chain.File, checkpoint string) ([]chain.Finding, error) {
	request := gate.Reviewed{Root: j.Spec.Data.Root, Gate: j.Spec.Gate}
	state := sha256.New()
	for _, p := range periods {
		var names []string
		for _, f := range p {
			names = append(names, f.Name)
			fmt.Fprintln(state, f.Size, f.Version)
		}
		request.Periods = append(request.Periods, names)
	}
	request.State = fmt.Sprintf("%x", state.Sum(nil))
	encoded, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	p.dispatcher.Load().Delegate(ctx, &proto.RemoteTask{Kind: proto.RemoteTask_KIND_REVIEW_FILES, Checkpoint: checkpoint, Models: models, Review: encoded})
	found, err := gate.Review(ctx, encoded, checkpoint, "", false)
	return findingsOf(found), err
}

func findingsOf(found []gate.Finding) (all []chain.Finding) {
	for _, f := range found {
		all = append(all, chain.Finding{Name: f.Name, File: f.Files[0], Records: f.Records, Digest: f.Digest, Waits: f.Waits, Refit: f.Refit,
			Accepted: show.Clip(f.Accepted, reasonMax), Why: show.Clip(f.Why, reasonMax)})
	}
	return all
}
