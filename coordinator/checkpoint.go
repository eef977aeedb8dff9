package coordinator

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

const (
	// leadTime is how far ahead of the shards the step of a checkpoint lies that is
	// wanted now: the order must reach every replica before the step does.
	leadTime = 2 * time.Second
	// attemptsMax is how often another step is tried after some shard was past the
	// one before; each time the step lies twice as far ahead.
	attemptsMax = 6
	// attemptTimeout bounds the writing of one checkpoint, from the moment its step
	// is reached; manifestTimeout the writing of its manifest.
	attemptTimeout  = 30 * time.Minute
	manifestTimeout = time.Minute
	// retryPause is between an attempt that failed and the next automatic one.
	retryPause = 10 * time.Second
)

// checkpoints makes the checkpoints of a run. The leader's mutex guards it.
type checkpoints struct {
	leader *leader
	run    *run
	// attempt is the checkpoint under way; nil: none. requests wait for one, wanted is a
	// step that the job cannot go on without one of (0: none).
	attempt  *attempt
	requests []waiter
	wanted   uint64
	// failure is why the last one came to nothing, retryAt when an automatic one may be
	// tried again.
	failure string
	retryAt time.Time
	// failures counts the attempts that came to nothing.
	failures int
	dirCheck dirCheck
	// resuming says that this leader has begun to look for a checkpoint to continue from, unlisted why it has to wait.
	resuming bool
	unlisted string
	// late says that the attempt was begun after the job was done.
	late bool
	// written is the attempt that was committed last, generation the newest of the
	// search that an automatic checkpoint was begun for.
	written    *attempt
	generation int
	// pruning counts the commits that are still deleting old checkpoints.
	pruning int
}

// attempt is one checkpoint under way. It is in memory only: with its leader dies
// the attempt, and what it has written is no checkpoint.
type attempt struct {
	id       string
	step     uint64
	location string // of the checkpoint
	tries    int    // of other steps before this one
	begun    time.Time
	reached  time.Time // when the first shard was there; zero: none is
	// writers are the nodes ordered to write each shard, files what they wrote.
	writers []string
	files   []*proto.CheckpointFile
	// reuses says that the files are those of the attempt before.
	reuses bool
	// committing says that all files are there and the manifest is being written.
	committing bool
	waiters    []waiter
}

// errNoCheckpointDir says that a job has nowhere to put checkpoints.
var errNoCheckpointDir = errors.New("the job has no spec.checkpoint.dir: set it to a directory that all servers reach, or to an s3:// URL, or start the coordinator with --checkpoint-dir")

// at returns the checkpoint of a step of the present generation, or asks for one and returns nil when
// there is none yet. Its caller must keep the shards from going past the step, which is
// so while the job is not TRAINING beyond it, and call again: decide is called whenever
// something has changed. A leader that takes over starts over.
func (c *checkpoints) at(step uint64) *proto.CheckpointInfo {
	r := c.run
	if r.job.Spec.Checkpoint.Dir == "" {
		r.fail(true, "%v", errNoCheckpointDir)
		return nil
	}
	for _, info := range r.position.status.GetCheckpoints() {
		if info.GetStep() == step && strings.Contains(info.GetLocation(), checkpoint.Name(r.groupJob(), step)) {
			return info
		}
	}
	c.wanted = step
	return nil
}

// tend begins the checkpoint that is due, gives up what cannot be finished, and commits
// what is complete. The caller holds mu.
func (c *checkpoints) tend(ctx context.Context, now time.Time) {
	r := c.run
	c.checkDir(ctx, now)
	c.resume(ctx)
	if r.placement == nil || !r.placement.Formed || r.phase() == proto.Phase_PHASE_STARTING || !r.located() {
		return
	}
	if s := r.position.stage(); (s == stageScoringFile || s == stageFittingBlend) && r.position.LastStep == r.position.Start {
		return // nothing is trained yet
	}
	if a := c.attempt; a != nil {
		c.tendAttempt(ctx, a, now)
	}
	c.beginCut(now)
	if c.attempt == nil || c.attempt.reached.IsZero() && len(c.requests) > 0 {
		c.begin(now)
	}
}

// reached is the newest version any replica of the job has reported.
func (r *run) reached() (newest uint64) {
	for _, s := range r.shards {
		newest = max(newest, s.version)
	}
	return newest
}

// soon is a step that no shard reaches before an order that is sent now, or the
// step where the shards will stand still. In mode async no other step is a cut
// through all shards.
func (c *checkpoints) soon(now time.Time, tries int) uint64 {
	r := c.run
	if step, ok := r.cutStep(tries); ok {
		return step
	}
	if r.job.Async() {
		return r.position.LastStep
	}
	steps := r.progress.Rate(now) / float64(r.job.BatchAt(int64(r.reached())+1)) * leadTime.Seconds()
	ahead := uint64(math.Ceil(min(steps, 1e9))) + 4
	return min(r.reached()+ahead<<tries, r.position.LastStep)
}

// begin begins the checkpoint that is due.
func (c *checkpoints) begin(now time.Time) {
	r := c.run
	if w := c.written; w != nil && c.pruning > 0 && r.position.LastStep <= w.step {
		return // it would be of the same step, and the pruning would take its files for leftovers
	}
	set := r.job.Spec.Checkpoint
	requests := c.requests
	c.requests = nil
	var step uint64
	switch {
	case len(requests) > 0:
		step = c.soon(now, 0)
	case set.Dir == "" || now.Before(c.retryAt):
		return
	case c.wanted > 0 && r.reached() <= c.wanted:
		step = c.wanted
	case r.phase() == proto.Phase_PHASE_SEARCHING && r.search.trials != nil && (set.EverySteps > 0 || set.EveryMinutes > 0) && c.generation != r.search.trials.Generation():
		step, c.generation = r.position.LastStep, r.search.trials.Generation()
	case set.EveryMinutes > 0 && now.Sub(c.last(now)) >= time.Duration(float64(set.EveryMinutes)*float64(time.Minute)):
		step = c.soon(now, 0)
	case set.EverySteps > 0:
		// Known long before it is reached. One that lies behind the next
		// validation is ordered when the steps that lead to it are.
		step = (r.reached()/uint64(set.EverySteps) + 1) * uint64(set.EverySteps)
		if step > r.position.LastStep {
			return
		}
		if r.job.Async() {
			step = r.position.LastStep // the next one that is a cut
		}
	default:
		return
	}
	c.wanted = 0
	c.setAttempt(step, 0, requests, now)
}

// last is when the newest checkpoint was made, or else when the job or this leader
// began. A time that is still to come is of a clock that was wrong.
func (c *checkpoints) last(now time.Time) time.Time {
	elected := c.leader.elected
	if all := c.run.position.status.GetCheckpoints(); len(all) > 0 {
		if made := time.Unix(0, all[len(all)-1].GetCreatedUnixNano()); !made.After(now) {
			return made
		}
	}
	if started := time.Unix(0, c.run.position.status.GetStartedUnixNano()); started.After(elected) && !started.After(now) {
		return started
	}
	return elected
}

// setAttempt replaces the attempt there is; its waiters go with the new one.
func (c *checkpoints) setAttempt(step uint64, tries int, waiters []waiter, now time.Time) {
	l, r := c.leader, c.run
	if old := c.attempt; old != nil {
		waiters = append(waiters, old.waiters...)
	}
	l.attempts++
	n := len(r.placement.Shards)
	c.attempt = &attempt{
		id: fmt.Sprintf("%x-%d", l.rights.Term(), l.attempts), step: step, tries: tries, begun: now,
		location: checkpoint.Join(r.job.Spec.Checkpoint.Dir, checkpoint.Name(r.groupJob(), step)),
		writers:  make([]string, n), files: make([]*proto.CheckpointFile, n), waiters: waiters,
	}
	if w := c.written; w != nil && w.location == c.attempt.location && r.phase() == proto.Phase_PHASE_SEARCHING {
		c.attempt.reuses = true
		copy(c.attempt.files, w.files) // the shards stand still: the manifest alone is rewritten
	}
	l.log.Debug("checkpoint is ordered", "job", r.name, "step", step, "at", r.reached(), "id", c.attempt.id)
	c.chooseWriters(now)
}

// tendAttempt takes in what the writers report.
func (c *checkpoints) tendAttempt(ctx context.Context, a *attempt, now time.Time) {
	l, r := c.leader, c.run
	if a.committing {
		return
	}
	if a.reached.IsZero() && r.reached() >= a.step {
		a.reached = now
	}
	c.chooseWriters(now)
	missing := 0
	for i, s := range r.placement.Shards {
		if a.files[i] != nil {
			continue
		}
		missing++
		n := l.nodes[a.writers[i]]
		if n == nil {
			continue
		}
		report := n.group(r.groupJob(), uint32(s.ID)).GetCheckpoint()
		switch {
		case report.GetId() != a.id:
		case report.GetError() != "":
			c.giveUp(a, now, fmt.Errorf("shard %d on %s: %s", s.ID, n.name, report.GetError()))
			return
		case report.GetMissed():
			c.tryAnother(a, now, fmt.Errorf("shard %d on %s is past step %d", s.ID, n.name, a.step))
			return
		case report.GetFile() != nil:
			a.files[i] = report.GetFile()
			missing--
		}
	}
	switch {
	case missing == 0 && r.awaitsScore(a.step):
		if now.Sub(a.reached) > attemptTimeout {
			c.giveUp(a, now, fmt.Errorf("the validation of its model has not ended after %s", attemptTimeout))
		}
	case missing == 0:
		a.committing = true
		c.commit(ctx, a)
	case !a.reached.IsZero() && now.Sub(a.reached) > attemptTimeout:
		c.giveUp(a, now, fmt.Errorf("%d of %d shards are not written after %s", missing, len(a.files), attemptTimeout))
	}
}

// tryAnother orders a step further ahead.
func (c *checkpoints) tryAnother(a *attempt, now time.Time, why error) {
	l, r := c.leader, c.run
	step := c.soon(now, a.tries+1)
	if a.tries+1 >= attemptsMax || step <= a.step {
		c.giveUp(a, now, why)
		return
	}
	l.log.Info("trying another step for the checkpoint", "job", r.name, "step", a.step, "next", step, "reason", why)
	c.setAttempt(step, a.tries+1, nil, now)
}

// giveUp ends an attempt. Automatic ones are tried again after a pause.
func (c *checkpoints) giveUp(a *attempt, now time.Time, why error) {
	l, r := c.leader, c.run
	l.log.Error("checkpoint failed", "job", r.name, "step", a.step, "error", why)
	l.metrics.checkpoints.WithLabelValues("failed").Inc()
	a.finish(checkpointResult{err: fmt.Errorf("checkpoint of job %s at step %d: %w", r.name, a.step, why)})
	r.reshard.failures++
	c.failures++
	c.attempt, c.written, c.failure, c.retryAt = nil, nil, why.Error(), now.Add(retryPause)
}
