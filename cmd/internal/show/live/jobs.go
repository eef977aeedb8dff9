package live

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/control"
	"github.com/fathom-train/fathom/proto/ctxtime"
)

// jobsEvery is how often a cluster is asked for the next job.
const jobsEvery = 2 * time.Second

// WatchJobs follows the jobs of a cluster until ctx ends: the one that trains at every change, the others
// by name and phase. A cluster that does not answer may come back, and one that lost its data has other jobs: only
// answers that would be the same again end it.
func (b *Board) WatchJobs(ctx context.Context, c Coordinator) error {
	for {
		if err := b.watchNext(ctx, c); err != nil && ctx.Err() == nil && refused(err) {
			return err
		}
		if !ctxtime.Sleep(ctx, jobsEvery) {
			return nil
		}
	}
}

// refusedFor is how long a coordinator that refuses to answer is left alone.
const refusedFor = time.Minute

// WatchAlways is WatchJobs for as long as ctx lasts: while coordinators are replaced by those of another version, one may
// refuse what the next one answers. It tells every refusal.
func (b *Board) WatchAlways(ctx context.Context, c Coordinator, refused func(error)) {
	for ctx.Err() == nil {
		if err := b.WatchJobs(ctx, c); err != nil {
			refused(err)
		}
		ctxtime.Sleep(ctx, refusedFor)
	}
}

func refused(err error) bool {
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Aborted, codes.Canceled, codes.NotFound:
		return false
	}
	return true
}

// forget drops the jobs that the cluster does not list any more, so that a page may stay open for ever.
func (b *Board) forget(listed []*proto.JobStatus) {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := len(b.jobs)
	b.jobs = slices.DeleteFunc(b.jobs, func(f *followed) bool {
		return !slices.ContainsFunc(listed, func(s *proto.JobStatus) bool { return s.GetJob() == f.name })
	})
	if len(b.jobs) < before {
		b.change()
	}
}

// complete asks for the whole status of a job that was only listed. An ended job keeps it, and so outlasts its cluster.
func (b *Board) complete(ctx context.Context, c Coordinator, name string) (*proto.JobStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	s, err := c.Status(ctx, name)
	b.mu.Lock()
	defer b.mu.Unlock()
	if control.Ended(s.GetPhase()) {
		b.job(name).status = s
	}
	return s, err
}

// watchNext lists the jobs, and follows the next one that has not ended to its end.
func (b *Board) watchNext(ctx context.Context, c Coordinator) error {
	jobs, err := c.List(ctx)
	if err != nil {
		return err
	}
	b.forget(jobs)
	var active *proto.JobStatus
	for _, s := range slices.Backward(jobs) { // oldest first
		if control.Ended(s.GetPhase()) || active != nil {
			b.list(s)
		} else {
			active = s
		}
	}
	if active == nil {
		return nil
	}
	b.list(active)
	return c.Watch(ctx, active.GetJob(), func(s *proto.JobStatus) error { b.Status(s); return nil })
}
