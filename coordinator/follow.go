package coordinator

import (
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto"
)

// Continual training is in package follower. This file has its requests.

// Following reports what the cluster follows.
func (c *controlService) Following(ctx context.Context, _ *proto.FollowingRequest) (*proto.Follower, error) {
	told, err := c.askFollower(ctx, func(l *leader) (*proto.Follower, error) { return l.follower.Following() })
	if err != nil {
		return nil, err
	}
	return followerShownTo(ctx, told)
}

// Follow begins to follow files, or corrects what became of some.
func (c *controlService) Follow(ctx context.Context, r *proto.FollowRequest) (*proto.Follower, error) {
	return c.askFollower(ctx, func(l *leader) (*proto.Follower, error) {
		told, err := l.follower.Follow(ctx, r)
		if err == nil && r.GetBegin() != nil {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.refusal = nil
		}
		return told, err
	})
}

// askFollower adds to an answer why the job file that the coordinator was started with is refused.
func (c *controlService) askFollower(ctx context.Context, ask func(*leader) (*proto.Follower, error)) (*proto.Follower, error) {
	l, err := c.service.leading(ctx)
	if err != nil {
		return nil, err
	}
	told, err := ask(l)
	l.mu.Lock()
	refusal := l.refusal
	l.mu.Unlock()
	if errors.Is(err, follower.ErrNoFollower) && refusal != nil {
		return nil, status.Errorf(codes.NotFound, "the cluster follows no files: %v", refusal)
	}
	if told != nil && refusal != nil && c.service.cfg.Follow != nil && told.Trouble == "" {
		told.Trouble = "the coordinator's job file is not applied: " + refusal.Error()
	}
	return told, c.service.failure(ctx, err)
}
