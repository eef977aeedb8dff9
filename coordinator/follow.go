package coordinator

import (
	"context"
	"errors"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/remote"
	"github.com/fathom-train/fathom/proto"
)

// Continuous training is in package follower. This file has its exported names and its requests.

type (
	// FollowedFile is a file that a coordinator follows.
	FollowedFile = follower.FollowedFile
	// Surroundings give a follower access to data files and the model store.
	Surroundings follower.Surroundings
	// Gate is implemented by Surroundings that check a job before its model is published.
	Gate follower.Gate
	// Rejection is why the publishing gate has stopped a follower's job.
	Rejection = follower.Rejection
	// Withdrawals is implemented by Surroundings whose model stores record rollbacks.
	Withdrawals follower.Withdrawals
	// Repairs is implemented by Surroundings that can verify published models.
	Repairs = follower.Repairs
	// Publisher adds the model of a single job to a model store.
	Publisher follower.Publisher
	// HeldBack is the error of a Publisher whose gate has stopped the model, with the reasons.
	HeldBack []string
)

func (h HeldBack) Error() string { return "held back by the publishing gate: " + strings.Join(h, "; ") }

// Reasons returns why the model is held back.
func (h HeldBack) Reasons() []string { return h }

// ModelsMax is how many models a follower keeps at most.
const ModelsMax = follower.ModelsMax

// ErrModelInUse is returned by Surroundings.Remove for a model that has to stay, such as one with a label.
var ErrModelInUse = follower.ErrModelInUse

// Delegate is for Surroundings and Publishers, with the context that they were given: it has the remote task done on a worker
// or a server, if the model is large. Afterwards the caller does whatever is left of it.
func Delegate(ctx context.Context, e *proto.RemoteTask) { remote.Delegate(ctx, e) }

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
	if told != nil && refusal != nil && c.service.follows != nil && told.Trouble == "" {
		told.Trouble = "the coordinator's job file is not applied: " + refusal.Error()
	}
	return told, c.service.failure(ctx, err)
}
