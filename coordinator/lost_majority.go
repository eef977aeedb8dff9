package coordinator

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// A shard that has lost most of its replicas cannot be repaired, but its steps can be computed again. One write gives up the
// job's Raft groups and puts it back into the queue, at its beginning. When its turn comes, it resumes from the newest of its
// checkpoints, if it has one. The new groups have new names, so a server that returns with old replicas does no harm.

// majorityLoss is what a leader has seen of a shard without a majority. The zero value means that every shard has one.
type majorityLoss struct {
	since time.Time
	// patience is how long the missing servers are waited for.
	patience time.Duration
}

func (m majorityLoss) overdue(now time.Time) bool {
	return !m.since.IsZero() && now.Sub(m.since) >= m.patience
}

// countVoters returns how many voters a shard has, how many of them are away, and how many have lost their data.
func (r *run) countVoters(s shardPlacement, nodes map[string]*node, now time.Time) (voters, away, empty int) {
	for _, m := range s.Members {
		if m.Role == learning {
			continue
		}
		voters++
		// A server tries again and again to open an empty replica, and reports no loss while it does.
		emptied := r.shards[s.ID].emptied
		if g := r.reportOf(s, m, nodes); g.GetLost() || g.GetHasData() {
			emptied[m.id()] = g.GetLost()
		}
		switch n := nodes[m.Node]; {
		case m.Role == lost, emptied[m.id()]:
			empty++
		case n == nil, !n.alive(now):
			away++
		}
	}
	return voters, away, empty
}

// noteMajorityLoss updates the run's majorityLoss. Servers that are away may only be rebooting, so they are waited for as long as it
// would take to train the lost steps again.
func (l *leader) noteMajorityLoss(r *run, now time.Time) {
	lacking, mayReturn := false, true
	if r.placement != nil && r.placement.Formed {
		for _, s := range r.placement.Shards {
			voters, away, empty := r.countVoters(s, l.nodes, now)
			if 2*(away+empty) >= voters && r.leaderOf(s, l.nodes, now) == "" {
				lacking = true
				mayReturn = mayReturn && 2*empty < voters
			}
		}
	}
	switch {
	case !lacking:
		r.loss = majorityLoss{}
		return
	case r.loss.since.IsZero():
		r.loss = majorityLoss{since: now, patience: max(l.cfg.ReplaceAfter, r.position.unsavedWork(now))}
	}
	if !mayReturn {
		r.loss.patience = min(serverPatience, l.cfg.ReplaceAfter)
	}
}

// unsavedWork is about how long the job has trained since its newest checkpoint.
func (p *position) unsavedWork(now time.Time) time.Duration {
	trained := time.Duration(p.status.GetTrainSeconds() * float64(time.Second))
	if p.status.GetPhase() == proto.Phase_PHASE_TRAINING {
		trained += now.Sub(time.Unix(0, p.EnteredNano))
	}
	if all := p.status.GetCheckpoints(); len(all) > 0 {
		return min(trained, now.Sub(time.Unix(0, all[len(all)-1].GetCreatedUnixNano())))
	}
	return trained
}

// lossDetail is what the status says will become of a shard without a majority.
func (l *leader) lossDetail(r *run, now time.Time) string {
	const goesOn = "the job goes on from its newest checkpoint, or from its beginning"
	switch {
	case r.loss.since.IsZero():
		return ""
	case !l.placeable(r.entry, now):
		return fmt.Sprintf("; if the servers do not return, add new ones: with %d in all, %s", l.serversAsked(r.entry, now)/2+1, goesOn)
	}
	return fmt.Sprintf("; unless the servers return by %s, %s", r.loss.since.Add(r.loss.patience).UTC().Format(time.RFC3339), goesOn)
}

// restartNotice begins the notice of a job that has given up its groups.
const restartNotice = "a shard lost most of its replicas"

// startOver is the write that gives up a job's groups, or nil while they may still recover or no servers could take their place.
func (l *leader) startOver(r *run, now time.Time) *write {
	l.noteMajorityLoss(r, now)
	if !r.loss.overdue(now) || !l.placeable(r.entry, now) {
		return nil
	}
	beginning, err := r.beginning()
	if err != nil {
		r.fail(false, "%s, and the job cannot begin again: %v", restartNotice, err)
		return nil
	}
	step := max(r.position.status.GetStep(), r.step())
	s := beginning.status
	s.Notices = slices.DeleteFunc(s.Notices, func(n *proto.Notice) bool { return strings.HasPrefix(n.GetText(), restartNotice) })
	s.Notices = append(s.Notices, &proto.Notice{Text: fmt.Sprintf("%s at step %d, so the lost steps are trained again; that does not change the model", restartNotice, step)})
	w := l.setPosition(r.entry, now, func(p *position) { *p = *beginning })
	w.ops = append(w.ops, store.Delete(l.keys.placement(r.number)), store.Delete(l.keys.search(r.number)))
	return w.then(func() {
		r.checkpoints.abandon(fmt.Errorf("job %s has no checkpoint of this step, because %s", r.name, restartNotice))
		r.entry.placement = nil
		r.entry.record = nil
		l.run = nil
		l.log.Warn(restartNotice+": the job goes on from its newest checkpoint, or from its beginning", "job", r.name, "step", step)
	})
}

// beginning returns the position of the job before its first step, in the next generation. It keeps what is known of the data.
func (e *entry) beginning() (*position, error) {
	was := e.position.clone()
	s := was.status
	p := &position{Digest: was.Digest, ReadBy: was.ReadBy, Marks: was.Marks, Smoothing: was.Smoothing, Pinned: was.Pinned, Kept: was.Kept, Turn: was.Turn, CPU: was.CPU,
		Generation: was.Generation + 1, Restarts: was.Restarts + 1, Placed: true, Resumes: true}
	p.status = &proto.JobStatus{Job: s.Job, Phase: proto.Phase_PHASE_PENDING, SpecDigest: s.SpecDigest, CreatedUnixNano: s.CreatedUnixNano, StartedUnixNano: s.StartedUnixNano,
		Splits: s.Splits, Parts: s.Parts, Fields: s.Fields, TeacherAuc: s.TeacherAuc, Notices: s.Notices, Inherited: s.Inherited,
		Checkpoints: s.Checkpoints, RestoredFrom: s.RestoredFrom, Resharding: s.Resharding, Usage: s.Usage}
	if from := was.Origin; from != nil && from.WarmStart && !was.inFinalStage() {
		p.inherit(from)
	}
	first, err := newRun(nil, &entry{name: e.name, spec: e.spec, position: p})
	if err != nil {
		return nil, err
	}
	p.status.Epochs = uint64(first.job.Spec.Train.Epochs)
	if p.Digest != "" {
		p.status.Steps = p.Start + uint64(first.sequence().Steps())
	}
	return p, nil
}

// startsOver reports whether a job that resumes has given up its groups. Otherwise it is new to this cluster.
func (p *position) startsOver() bool { return p.Resumes && p.Placed }

// fallbacks returns the checkpoints that a job can start over from, the newest first. The last may be the one that it was restored from.
func (e *entry) fallbacks() (locations []string) {
	for _, c := range slices.Backward(e.position.status.GetCheckpoints()) {
		if _, name := checkpoint.Split(c.GetLocation(), 2); slices.Contains(e.ownRuns(), path.Dir(name)) {
			locations = append(locations, c.GetLocation())
		}
	}
	if from := e.position.status.GetRestoredFrom(); from != "" {
		locations = append(locations, from)
	}
	return locations
}

// firstUsable reads the first of some checkpoints from which the job at a position can reach its end. It returns nil if there is none.
func firstUsable(ctx context.Context, v *checkpoint.Verifier, spec []byte, at *position, locations []string) (*manifestSource, error) {
	var unusable error
	for _, location := range locations {
		j, err := job.FromJSON(spec)
		if err != nil {
			return nil, err
		}
		from, err := readSource(ctx, j, location)
		if err == nil && location == at.status.GetRestoredFrom() {
			return from, nil
		}
		if err == nil {
			err = from.adopt(at)
		}
		if err == nil {
			err = from.verify(ctx, v)
		}
		if err == nil || bucket.Passing(err, false) {
			return from, err
		}
		unusable = errors.Join(unusable, fmt.Errorf("%s: %w", location, err))
	}
	return nil, unusable
}

// adopt gives a checkpoint of the job at a position that job's list of checkpoints up to itself.
func (s *manifestSource) adopt(at *position) error {
	p := s.position
	p.status.Checkpoints = nil
	p.Pinned = nil
	for _, c := range at.status.GetCheckpoints() {
		p.status.Checkpoints = append(p.status.Checkpoints, c)
		if slices.Contains(at.Pinned, c.GetStep()) {
			p.Pinned = append(p.Pinned, c.GetStep())
		}
		if c.GetLocation() == s.origin.Location {
			break
		}
	}
	if s.best() != 0 && !slices.ContainsFunc(p.Pinned, func(step uint64) bool { return step >= p.Start }) {
		return errors.New("the checkpoint of the best validation before it is gone")
	}
	s.origin.DataDigest = ""
	return nil
}

// startOverFrom changes the position of a job that starts over, which was at its beginning, to that of a checkpoint.
func (p *position) startOverFrom(from *manifestSource, now time.Time) {
	was := *p
	*p = *positionFrom(from, from.job, now)
	p.Generation = was.Generation
	p.Restarts = was.Restarts
	p.Placed = true
	p.Kept = was.Kept
	p.Turn = was.Turn
	p.CPU = was.CPU
	if from.origin.DataDigest == "" { // the job's own, whose data need not be read again
		p.Digest = was.Digest
		p.status.Parts = was.status.GetParts()
	}
	s, kept := p.status, was.status
	s.SpecDigest = kept.GetSpecDigest()
	s.CreatedUnixNano = kept.GetCreatedUnixNano()
	s.StartedUnixNano = kept.GetStartedUnixNano()
	s.Notices = kept.GetNotices()
	s.Inherited = kept.GetInherited()
	s.RestoredFrom = kept.GetRestoredFrom()
	s.Resharding = kept.GetResharding()
	s.Usage = kept.GetUsage()
}

// lacksItsBeginning reports whether a job that starts over began with a model that its position no longer names.
func (r *run) lacksItsBeginning() bool {
	warmStart := r.job.Spec.From != nil && r.position.Origin == nil
	return warmStart || r.position.status.GetRestoredFrom() != ""
}
