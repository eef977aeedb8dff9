package coordinator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// A job is resharded in three stored states, those of JobStatus.resharding.
//
//  1. WANTED: the workers are told to stop at a step soon to come, the cut, and an ordinary checkpoint is made of it.
//  2. FORMING: one write changes the number in the job's spec and begins a generation of groups from that checkpoint.
//  3. DONE: the groups have the checkpoint's state hash, and the phase goes on to the step it was to reach before.
//
// Nothing depends on the workers obeying: a checkpoint is of one step whatever comes after it, and steps that were
// trained beyond the cut are trained again. The cut lies before the last step of the phase, so that no validation,
// calibration or final checkpoint is concerned.

const (
	// cutFailuresMax is how many checkpoints may fail before a resharding is given up.
	cutFailuresMax = 3
	// reshardPause is how long the coordinator then does not try by itself.
	reshardPause = time.Minute
)

// resharding is what a leader remembers of the wish for other shards.
type resharding struct {
	// floor is the step that the shards had reached when it first saw the wish in this phase; nil: it has not.
	// An older checkpoint would waste the steps since.
	floor    *uint64
	failures int // of checkpoints since the wish
	// crowded is a server that is about to run out of memory; empty: none has said so since the last decision.
	crowded   string
	notBefore time.Time
	// forming is since when it has waited for the servers of the new shards; zero: it has not.
	forming time.Time
}

// reshardingIs reports whether the job's newest resharding is in a state.
func (e *entry) reshardingIs(state proto.Resharding_State) bool {
	s := e.position.status.GetResharding()
	return s != nil && s.GetState() == state
}

// cutting reports whether the run is to stop for a resharding, or for a follower. In other phases the wish waits.
func (r *run) cutting() bool {
	return r.phase() == proto.Phase_PHASE_TRAINING && (r.yields || r.reshardingIs(proto.Resharding_STATE_WANTED))
}

// cutStep is the step of the cut after so many that some shard was past. There is none at the end of a phase.
func (r *run) cutStep(tries int) (step uint64, ok bool) {
	if !r.cutting() {
		return 0, false
	}
	at := max(r.reached(), r.position.status.GetStep()) // servers that replay their logs report old steps
	ahead := uint64(2+r.job.Depth()) << tries
	if r.starving { // no worker could take the shards any further
		ahead = 0
	}
	step = min(at+ahead, r.position.LastStep-1)
	return step, step >= at && step > r.position.Start
}

// orderedStep is the step up to which the workers are to train now.
func (r *run) orderedStep() uint64 {
	if a := r.checkpoints.attempt; a != nil && r.cutting() {
		return min(a.step, r.position.LastStep)
	}
	return r.position.LastStep
}

// cut is a checkpoint from which the phase can go on in other groups; nil: there is none yet.
func (r *run) cut() *proto.CheckpointInfo {
	p := r.position
	for _, c := range slices.Backward(p.status.GetCheckpoints()) {
		step := c.GetStep()
		if r.reshard.floor != nil && step >= *r.reshard.floor && step > p.Start && step < p.LastStep &&
			strings.Contains(c.GetLocation(), checkpoint.Name(r.groupJob(), step)) &&
			p.Start+uint64(r.sequence().Stop(int64(step-p.Start))) == p.LastStep { // no validation lies between
			return c
		}
	}
	return nil
}

// outdated names the checkpoints that were kept before and are not any more, if the job's earlier shards have written
// them. Pruning looks only at those of the present generation.
func (r *run) outdated(before []*proto.CheckpointInfo) (names []string) {
	for generation := range r.position.Generation {
		for _, c := range before {
			name := checkpoint.Name(r.jobOf(generation), c.GetStep())
			kept := slices.ContainsFunc(r.position.status.GetCheckpoints(), func(k *proto.CheckpointInfo) bool { return k.GetLocation() == c.GetLocation() })
			if !kept && c.GetLocation() == checkpoint.Join(r.job.Spec.Checkpoint.Dir, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// busy reports whether a checkpoint is under way that must not be dropped.
func (c *checkpoints) busy() bool {
	return c.attempt != nil && (c.attempt.committing || len(c.attempt.waiters) > 0)
}

// beginCut orders the checkpoint of the cut, in the place of one that lies further ahead.
func (c *checkpoints) beginCut(now time.Time) {
	r, a, tries := c.run, c.attempt, 0
	if a != nil {
		tries = a.tries
	}
	step, ok := r.cutStep(tries)
	if ok && !now.Before(c.retryAt) && r.cut() == nil && (a == nil || a.reached.IsZero() && a.step > step) {
		c.setAttempt(step, tries, nil, now)
	}
}

// reshard takes the resharding of a job that trains one state further, or begins one, or returns nil.
func (l *leader) reshard(r *run, now time.Time) *write {
	if !r.located() {
		return nil
	}
	r.yields = l.mustYield(r, now)
	if !r.cutting() {
		r.reshard.floor = nil
		return l.relieve(r, now)
	}
	if r.reshard.floor == nil {
		r.reshard.floor = new(r.step())
	}
	if r.yields {
		return l.yield(r, now)
	}
	to := int(r.position.status.GetResharding().GetTo())
	if to == len(r.shards) {
		return l.endResharding(r, now, nil)
	}
	if r.reshard.failures >= cutFailuresMax {
		return l.endResharding(r, now, fmt.Errorf("its checkpoint cannot be made: %s", r.checkpoints.failure))
	}
	from := r.cut()
	if from == nil || r.checkpoints.busy() {
		return nil
	}
	next, err := r.withShards(to)
	if err != nil {
		return l.endResharding(r, now, err)
	}
	r.reshard.forming = time.Time{}
	then := stageTraining.at(r.position.LastStep)
	return l.withSpec(r, l.reform(r, now, originOf(from), then, func(p *position) {
		outdated := r.job.Idle(r.rows(splitTrain))
		p.status.Notices = slices.DeleteFunc(p.status.Notices, func(n *proto.Notice) bool { return slices.Contains(outdated, n.GetText()) })
		p.status.Notices = append(p.status.Notices, noticesOf(next.Idle(r.rows(splitTrain))...)...)
		s := p.status.Resharding
		s.State, s.From, s.Step, s.Servers = proto.Resharding_STATE_FORMING, uint32(len(r.shards)), from.GetStep(), uint32(l.servers(r, now))
	}), next)
}

// withShards is the stored job with another number of shards.
func (e *entry) withShards(n int) (*job.Job, error) {
	j, err := job.FromJSON(e.spec)
	if err != nil {
		return nil, err
	}
	j = j.WithShards(n)
	return j, j.Validate()
}

// endResharding is the write after which the job goes on with the shards that it has. A nil error says that
// they are as many as were wanted.
func (l *leader) endResharding(r *run, now time.Time, err error) *write {
	if err != nil {
		l.log.Error("the job is not resharded", "job", r.name, "error", err)
	}
	r.reshard = resharding{notBefore: now.Add(reshardPause)}
	return l.setPosition(r.entry, now, func(p *position) {
		s := p.status.Resharding
		if s.State, s.From = proto.Resharding_STATE_DONE, uint32(len(r.shards)); err != nil {
			s.State, s.Error = proto.Resharding_STATE_FAILED, err.Error()
		}
	})
}

// servers counts those that new shards can go to, with those of the job that may only be restarting.
func (l *leader) servers(r *run, now time.Time) int {
	names, _ := l.takers(now)
	if r != nil && r.placement != nil {
		for _, s := range r.placement.Shards {
			for _, m := range s.Members {
				if m.wanted() && !l.draining[m.Node] && !l.gone(m.Node, now) {
					names = append(names, m.Node)
				}
			}
		}
	}
	return len(slices.Compact(slices.Sorted(slices.Values(names))))
}

// gone reports whether a server has been away for so long that others take its place.
func (l *leader) gone(name string, now time.Time) bool {
	n := l.nodes[name]
	if n == nil {
		return now.Sub(l.elected) > l.cfg.ReplaceAfter
	}
	return n.dead && !n.alive(now) && now.Sub(n.deadSince) > l.cfg.ReplaceAfter
}

// serversAwaited is how many servers must be there before a job's shards are placed. A job that is resharded
// has been running, and so it goes on without a server that does not come back.
func (l *leader) serversAwaited(r *run, now time.Time) int {
	k := r.job.Spec.Cluster
	switch {
	case !r.reshardingIs(proto.Resharding_STATE_FORMING):
		if l.makesDo(now) {
			return l.serversAsked(r.entry, now)/2 + 1
		}
		return l.serversAsked(r.entry, now)
	case r.reshard.forming.IsZero():
		r.reshard.forming = now
	case now.Sub(r.reshard.forming) > l.cfg.ReplaceAfter:
		return min(k.Replicas, k.PS/2+1)
	case l.makesDo(now):
		return k.PS/2 + 1
	}
	return max(k.Replicas, int(r.position.status.GetResharding().GetServers()))
}

// reshardDetail is what the status says of a resharding, or of a server that is nearly full.
func (l *leader) reshardDetail(r *run, now time.Time) string {
	s := r.position.status.GetResharding()
	switch {
	case r.reshardingIs(proto.Resharding_STATE_FORMING):
		return fmt.Sprintf("; changes from %d to %d shards at step %d", s.GetFrom(), s.GetTo(), s.GetStep())
	case r.yields:
		return "; stops at a checkpoint, to let the follower's job pass"
	case r.orderedStep() < r.position.LastStep:
		return fmt.Sprintf("; stops at step %d to change to %d shards", r.orderedStep(), s.GetTo())
	case r.reshardingIs(proto.Resharding_STATE_WANTED):
		return fmt.Sprintf("; changes to %d shards between the next training steps", s.GetTo())
	}
	return l.memoryWarning(r, now)
}
