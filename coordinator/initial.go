package coordinator

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/internal/continuous"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/bucket"
)

// insist begins what the coordinator was started with, and tries again while it leads: a bucket may
// answer later. Until then, whoever asks for the job or the follower is told the reason.
func (l *leader) insist(ctx context.Context, failure string, try func() error) {
	told := ""
	for {
		err := try()
		if ctx.Err() != nil || isStoreError(err) {
			return
		}
		if err != nil && !bucket.Passing(err, false) {
			err = errors.New(status.Convert(err).Message())
		}
		l.mu.Lock()
		l.refusal = err
		l.mu.Unlock()
		if err == nil {
			return
		}
		if err.Error() != told {
			told = err.Error()
			l.log.Error(failure, "error", err)
		}
		select {
		case <-time.After(continuous.TroublePause):
		case <-l.done:
			return
		}
	}
}

// followInitial begins to follow what the coordinator was started with, unless the cluster has followed
// files before: what people have made of it since counts, also that they stopped it.
func (s *Service) followInitial(ctx context.Context, l *leader) {
	l.insist(ctx, "what the coordinator was started with is not followed", func() error {
		followed, err := l.follower.Followed(ctx, s.store)
		if err == nil && !followed {
			_, err = (&control{service: s}).Follow(ctx, &proto.FollowRequest{Begin: s.follows})
			s.identity.Acted(proto.Followers_Follow_FullMethodName, "", "", "what the coordinator was started with", err)
		}
		return err
	})
}

// submitInitial submits the job the coordinator was started with, once: a job
// that has ended is not run again, unless an outage has ended it.
func (s *Service) submitInitial(ctx context.Context, l *leader) {
	l.insist(ctx, "the job the coordinator was started with is not submitted", func() error {
		j, err := job.FromJSON(s.initial)
		if err != nil {
			return err
		}
		known, err := l.newest(j.Metadata.Name)
		if err != nil {
			return err
		}
		if known != nil {
			if !job.SameModel(known, j.AsSubmitted(known)) {
				s.log.Warn("the job the coordinator was started with differs from the submitted job of the same name, which is kept: give it another name to train it", "job", j.Metadata.Name)
			}
			return nil
		}
		err = l.submitInitial(ctx, j)
		s.identity.Acted(proto.Control_Submit_FullMethodName, j.Metadata.Name, "", "the job the coordinator was started with", err)
		return err
	})
}

// submitInitial submits a job that this store does not know, and that an earlier store may have known.
func (l *leader) submitInitial(ctx context.Context, j *job.Job) error {
	if err := l.publication.Prepare(ctx, j); err != nil {
		return err
	}
	a, err := l.admit(ctx, j, "")
	if err != nil {
		return err
	}
	a.resumes = true
	return l.commit(ctx, func(now time.Time) (*write, error) {
		if e := l.find(j.Metadata.Name); e != nil && e != l.unfinished {
			return nil, nil // somebody has submitted it meanwhile
		}
		return l.submit(a, now)
	})
}

// newest is the job of the name that was submitted last; nil: it has yet to be submitted.
func (l *leader) newest(name string) (*job.Job, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.find(name)
	if e == nil || e.spec == nil || e == l.unfinished {
		return nil, nil
	}
	return job.FromJSON(e.spec)
}
