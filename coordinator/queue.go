package coordinator

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// One job runs at a time. A follower's jobs go first. The owners of the others take turns, each with their jobs in the order of
// submission. A job that lets another one pass becomes pending again, and keeps its position.

// yieldPatience bounds how long a job may train before it lets a follower's job pass. It is also the length of an owner's turn.
const yieldPatience = 5 * time.Minute

// A job lets others pass after it has waited stallPatience for its storage. It then rests behind them for stallRest.
const (
	stallPatience = 15 * time.Second
	stallRest     = time.Minute
)

func (e *entry) rests(now time.Time) bool { return now.Sub(e.stalled) < stallRest }

// holdsUp reports whether a job waits for its storage while another one could train.
func (l *leader) holdsUp(r *run, now time.Time) bool {
	if !r.blocked() || now.Sub(r.outage.since) < stallPatience {
		return false
	}
	return slices.ContainsFunc(l.queue(now), func(e *entry) bool { return !e.rests(now) && l.placeable(e, now) })
}

// hosted is the run whose groups the servers have, or are about to have; it may be nil.
func (l *leader) hosted() *run { return cmp.Or(l.held, l.run) }

// unsaved reports whether a job is done, and no checkpoint has its model.
func (e *entry) unsaved() bool {
	return e.phase() == proto.Phase_PHASE_DONE && e.finalCheckpoint() == ""
}

// serversAsked is the job's spec.cluster.ps, or what that would be if the job began now.
func (l *leader) serversAsked(e *entry, now time.Time) int {
	if e.asked.PS == 0 {
		e.asked.PS = 1 // a job that cannot be read is set aside when its turn comes
		if j, err := job.FromJSON(e.spec); err == nil {
			e.asked = j.Spec.Cluster
		}
	}
	open := e.submitted.Open
	if !open.Servers || !e.awaitsSizes() {
		return e.asked.PS
	}
	servers, _ := l.serversThere(now)
	if open.Replicas {
		return servers
	}
	return max(servers, e.asked.Replicas)
}

// placeable reports whether the cluster has a majority of the servers that a job asks for.
func (l *leader) placeable(e *entry, now time.Time) bool {
	takers, _ := l.takers(now)
	return len(takers) > l.serversAsked(e, now)/2
}

// queue lists the jobs that wait, in their order.
func (l *leader) queue(now time.Time) (waiting []*entry) {
	active := l.active()
	for _, e := range l.entries {
		if !e.ended() && !e.released() && e.aside == nil && (active == nil || active.entry != e) {
			waiting = append(waiting, e)
		}
	}
	const ordinary = 2
	rank := func(e *entry) int {
		switch {
		case e.started(): // another leader had set it aside
			return 0
		case l.makesDo(now) && !l.placeable(e, now):
			return 4
		case e.rests(now):
			return 3
		case e.submitted.Follows:
			return 1
		}
		return ordinary
	}
	// A job takes its place again from when it has stalled, so that several such jobs cannot keep the turn among themselves.
	slices.SortStableFunc(waiting, func(a, b *entry) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(max(a.number, a.queuedAfter), max(b.number, b.queuedAfter)), a.stalled.Compare(b.stalled))
	})
	// Each round has one job of every owner, and begins with the one whose last turn is the longest ago.
	lastTurn := map[string]uint64{}
	for _, e := range l.entries {
		if !e.submitted.Follows {
			lastTurn[e.submitted.Owner] = max(lastTurn[e.submitted.Owner], e.position.Turn)
		}
	}
	rounds := map[string]int{}
	round := map[*entry]int{}
	for _, e := range waiting {
		if rank(e) == ordinary {
			rounds[e.submitted.Owner]++
			round[e] = rounds[e.submitted.Owner]
		}
	}
	slices.SortStableFunc(waiting, func(a, b *entry) int {
		if round[a] == 0 || round[b] == 0 {
			return rank(a) - rank(b)
		}
		return cmp.Or(round[a]-round[b], cmp.Compare(lastTurn[a.submitted.Owner], lastTurn[b.submitted.Owner]))
	})
	return waiting
}

// mayBegin reports whether a job could begin at once.
func (l *leader) mayBegin(e *entry, now time.Time) bool {
	return e.phase() == proto.Phase_PHASE_PENDING && !e.rests(now) && e.aside == nil && l.placeable(e, now)
}

// startNext takes the first job of the queue.
func (l *leader) startNext(now time.Time) *write {
	for _, e := range l.queue(now) {
		r := l.load(e)
		if r == nil {
			continue
		}
		if e.started() {
			l.run = r
			return nil
		}
		w := l.setPosition(e, now, func(p *position) {
			stageStarting.enter(p)
			for _, other := range l.entries {
				p.Turn = max(p.Turn, other.position.Turn+1)
			}
			p.status.StartedUnixNano = cmp.Or(p.status.StartedUnixNano, now.UnixNano())
		})
		return w.then(func() {
			if l.run != nil {
				r.before = l.run.placement
			}
			if l.run != nil && l.run.unsaved() {
				l.held = l.run
			}
			l.run = r
			for _, n := range l.nodes {
				if n.role == roleWorker || n.tooSmall { // this job has other data and another model
					n.avoidance = avoidance{}
				}
			}
		})
	}
	return nil
}

// passOver is the write by which a job without enough servers, or without its storage, lets the next one pass, or nil.
func (l *leader) passOver(r *run, now time.Time) *write {
	if l.holdsUp(r, now) {
		if r.placement != nil {
			return l.requeue(r, l.disband(r, now, stagePending.enter), now)
		}
		return l.requeue(r, l.setPosition(r.entry, now, stagePending.enter), now)
	}
	if r.placement != nil || !l.makesDo(now) || l.placeable(r.entry, now) {
		return nil
	}
	waiting := l.queue(now)
	if len(waiting) == 0 || !l.placeable(waiting[0], now) {
		return nil
	}
	return l.requeue(r, l.setPosition(r.entry, now, stagePending.enter), now)
}

// requeue completes the write that makes the active job pending.
func (l *leader) requeue(r *run, w *write, now time.Time) *write {
	blocked := r.blocked()
	return w.then(func() {
		r.checkpoints.refuseRequests()
		if blocked {
			r.stalled = now
			r.queuedAfter = l.entries[len(l.entries)-1].number
			r.starved += now.Sub(r.outage.since)
		}
		l.run = nil
	})
}

// mustYield reports whether a job that trains is to stop for a follower's, for a colleague's after its turn, or for any other
// while its data are away.
func (l *leader) mustYield(r *run, now time.Time) bool {
	if r.trains.IsZero() {
		r.trains = now
	}
	// It trains for twice as long as it took to start, so that frequent files do not starve it.
	turn := min(2*r.trains.Sub(r.taken), yieldPatience)
	if r.submitted.Follows || r.job.Spec.Checkpoint.Dir == "" || now.Sub(r.trains) < turn || now.Before(r.reshard.notBefore) {
		return false
	}
	turnOver := now.Sub(r.trains) >= yieldPatience
	return l.holdsUp(r, now) || slices.ContainsFunc(l.entries, func(e *entry) bool {
		return (e.submitted.Follows || turnOver && e.submitted.Owner != r.submitted.Owner) && l.mayBegin(e, now)
	})
}

// yield is the write that interrupts a job at the checkpoint of its cut, or nil. It goes on from there as after a resharding.
func (l *leader) yield(r *run, now time.Time) *write {
	if r.reshard.failures >= cutFailuresMax {
		r.reshard = resharding{notBefore: now.Add(reshardPause)}
		return nil
	}
	from := r.cut()
	if from == nil || r.checkpoints.busy() || l.upgrading(now) {
		return nil
	}
	then := stageTraining.at(r.position.LastStep)
	return l.requeue(r, l.reform(r, now, originOf(from), then, stagePending.enter), now)
}

// pendingDetail says what a job in the queue waits for.
func (l *leader) pendingDetail(e *entry, now time.Time) string {
	r := l.active()
	if r == nil {
		return "waits to be started"
	}
	detail := fmt.Sprintf("waits for job %s to end", r.name)
	if e.submitted.Owner != r.submitted.Owner && !e.submitted.Follows && !r.submitted.Follows && r.job.Spec.Checkpoint.Dir != "" {
		detail += fmt.Sprintf(", or to have trained for its turn of %.0f minutes", yieldPatience.Minutes())
	}
	detail += l.ahead(e, now)
	switch {
	case !l.placeable(e, now) && l.makesDo(now):
		return l.lacksServers(e, now)
	case e.starved > 0:
		return "has let other jobs pass because its storage was away, and " + detail
	case e.position.Placed:
		return fmt.Sprintf("was interrupted at step %d, and %s", e.position.status.GetStep(), detail)
	case !e.submitted.Follows || r.submitted.Follows:
		return detail
	case r.job.Spec.Checkpoint.Dir == "":
		return detail + ", which cannot be interrupted without spec.checkpoint.dir"
	}
	return fmt.Sprintf("waits for job %s to stop at a checkpoint", r.name)
}

// ahead names the waiting jobs that go before another one, if any.
func (l *leader) ahead(e *entry, now time.Time) string {
	const named = 3
	waiting := l.queue(now)
	waiting = waiting[:max(0, slices.Index(waiting, e))]
	if len(waiting) == 0 {
		return ""
	}
	var names []string
	for _, other := range waiting[:min(len(waiting), named)] {
		names = append(names, path.Join(other.submitted.Owner, other.name))
	}
	if more := len(waiting) - named; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return "; ahead of it in the queue: " + strings.Join(names, ", ")
}

func (l *leader) lacksServers(e *entry, now time.Time) string {
	takers, _ := l.takers(now)
	return fmt.Sprintf("waits for parameter servers, and lets other jobs pass: it asks for %d (spec.cluster.ps) and needs a majority of them, but the cluster has %d",
		l.serversAsked(e, now), len(takers))
}

// warnings are what the submitter of a job should know before it begins.
func (l *leader) warnings(e *entry, j *job.Job, now time.Time) (all []string) {
	if !l.placeable(e, now) {
		all = append(all, "the job "+l.lacksServers(e, now))
	}
	if warning := singleReplica(j, e.submitted.Open); warning != "" {
		all = append(all, warning)
	}
	for _, owner := range l.namesakes(e.name, e.submitted.Owner) {
		all = append(all, fmt.Sprintf("%s has a job of the same name, which you now reach as %s/%s", owner, owner, e.name))
	}
	return all
}

// checkOnlyCopy refuses a job that would take the servers from the job that the coordinator was started with, if they have or
// will have the only copy of that model. No other job needs this: submit and restore give theirs a checkpoint.
func (l *leader) checkOnlyCopy(name string) error {
	if l.cfg.Submit == nil {
		return nil
	}
	j, err := job.FromJSON(l.cfg.Submit)
	if err != nil {
		return err
	}
	first, r := l.find(j.Metadata.Name), l.hosted()
	if first == nil || !(r != nil && r.entry == first && first.unsaved() || !first.ended() && first.savesNothing()) {
		return nil
	}
	return status.Errorf(codes.InvalidArgument, "job %s would destroy the model of job %s, of which no checkpoint is kept: "+
		"export that model, and then start the coordinator without --submit, or use another cluster", name, first.name)
}

// savesNothing reports whether a job has no place for checkpoints.
func (e *entry) savesNothing() bool {
	j, err := job.FromJSON(e.spec)
	return err == nil && j.Spec.Checkpoint.Dir == ""
}
