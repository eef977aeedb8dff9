package coordinator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto"
)

// checkpointResult is what a request for a checkpoint gets.
type checkpointResult struct {
	info *proto.CheckpointInfo
	err  error
}

// waiter is a request for a checkpoint. pin says that the checkpoint is to stay until a person deletes it.
type waiter struct {
	answer chan checkpointResult
	pin    bool
}

func (a *attempt) finish(r checkpointResult) {
	for _, w := range a.waiters {
		w.answer <- r // capacity 1
	}
	a.waiters = nil
}

// refuseRequests answers those who wait for a checkpoint of a job that goes back into the queue.
func (c *checkpoints) refuseRequests() {
	(&attempt{waiters: c.requests}).finish(checkpointResult{err: fmt.Errorf("job %s was interrupted, and has a checkpoint of that step", c.run.name)})
	c.requests = nil
}

// abandon gives an error to all who wait for a checkpoint.
func (c *checkpoints) abandon(err error) {
	if c.attempt != nil {
		c.requests = append(c.requests, c.attempt.waiters...)
	}
	(&attempt{waiters: c.requests}).finish(checkpointResult{err: err})
	c.requests = nil
	c.attempt = nil
}

// Checkpoint makes a checkpoint of a job and answers when it exists. Without a pin, the job may be done, as long as the servers hold its model.
func (c *controlService) Checkpoint(ctx context.Context, r *proto.CheckpointRequest) (*proto.CheckpointInfo, error) {
	var result <-chan checkpointResult
	late := false
	l, e, err := c.lookAt(ctx, r.GetJob(), func(l *leader, e *entry) (err error) {
		if err := mayControl(ctx, e); err != nil {
			return err
		}
		if late = !r.GetPin() && l.holdsFinished(e); late {
			return nil
		}
		if result, err = l.requestCheckpoint(e, r.GetPin()); err != nil {
			return status.Error(codes.FailedPrecondition, err.Error())
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if late {
		info, err := l.checkpointLate(ctx, e, "")
		if err != nil {
			return nil, status.Error(codes.Internal, err.Error())
		}
		return info, nil
	}
	ended := time.Tick(tick)
	for {
		select {
		case a := <-result:
			if a.err != nil {
				return nil, status.Error(codes.Internal, a.err.Error())
			}
			return a.info, nil
		case <-ended:
			l.mu.Lock()
			over := e.ended()
			l.mu.Unlock()
			if over && len(result) == 0 {
				return nil, status.Errorf(codes.FailedPrecondition, "job %s ended before the checkpoint was complete", e.name)
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-l.done:
			return nil, c.service.refuse(ctx)
		}
	}
}

// requestCheckpoint asks for a checkpoint as soon as possible; the channel gets
// the one answer.
func (l *leader) requestCheckpoint(e *entry, pin bool) (<-chan checkpointResult, error) {
	r := l.active()
	switch {
	case r == nil || r.entry != e:
		return nil, fmt.Errorf("job %s is %s: only a job that trains can be checkpointed", e.name, phaseName(e.phase()))
	case r.job.Spec.Checkpoint.Dir == "":
		return nil, errNoCheckpointDir
	case r.phase() == proto.Phase_PHASE_STARTING:
		return nil, fmt.Errorf("job %s is still starting", e.name)
	}
	result := make(chan checkpointResult, 1)
	c := r.checkpoints
	if a := c.attempt; a != nil && !a.reached.IsZero() && !(pin && a.committing) { // a commit has decided on its pin
		a.waiters = append(a.waiters, waiter{result, pin}) // it is as good as done
	} else {
		c.requests = append(c.requests, waiter{result, pin})
	}
	l.poke()
	return result, nil
}

// holdsFinished reports whether a job is done, and a caller may have checkpointLate write its model. A follower does that itself.
func (l *leader) holdsFinished(e *entry) bool {
	r := l.run
	if r == nil || r.entry != e || e.phase() != proto.Phase_PHASE_DONE {
		return false
	}
	return r.job.Spec.Checkpoint.Dir != "" && !r.submitted.Follows && r.checkpoints.attempt == nil
}

// checkpointLate makes a full checkpoint of a job that is done, from the servers that still hold its
// model. dir is where it goes if the job names no folder.
func (l *leader) checkpointLate(ctx context.Context, e *entry, dir string) (*proto.CheckpointInfo, error) {
	result := make(chan checkpointResult, 1)
	ordered, hash := false, ""
	look := func(now time.Time) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		r := l.run
		if r == nil || r.entry != e {
			return fmt.Errorf("%w, but another job's or none", follower.ErrNotHeld)
		}
		hash = e.position.status.GetModelHash()
		c := r.checkpoints
		if !ordered && now.Sub(l.elected) > nodeTTL { // by then the servers have reported to a new leader
			r.job.Spec.Checkpoint.Dir = cmp.Or(r.job.Spec.Checkpoint.Dir, dir)
			c.setAttempt(r.position.LastStep, 0, []waiter{{answer: result}}, now)
			c.late, c.attempt.reached, ordered = true, now, true
		}
		if a := c.attempt; ordered && a != nil && !a.committing && slices.Contains(a.writers, "") && now.Sub(a.begun) > serverPatience {
			c.giveUp(a, now, fmt.Errorf("%w: no server that holds shard %d is in service", follower.ErrNotHeld, slices.Index(a.writers, "")))
		}
		return nil
	}
	for {
		if err := look(time.Now()); err != nil {
			return nil, err
		}
		select {
		case a := <-result:
			if a.err == nil && a.info.GetStateHash() != hash {
				return nil, fmt.Errorf("%w: their state has the hash %s, not %s", follower.ErrNotHeld, a.info.GetStateHash(), hash)
			}
			return a.info, a.err
		case <-time.After(tick):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
