package follower

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
)

// A follower has caught up when a whole round has looked for files, changed nothing, and left no job under way. A round begins
// whatever is due, so this holds whichever rules make a job or a retraining due.

const (
	// growingPatience is how long an idle follower waits for a file that keeps changing, such as the log of the present day.
	growingPatience = time.Minute
	// namedMax bounds the files that are named of each kind.
	namedMax = 20
)

// catchingUp is what noteIdle remembers.
type catchingUp struct {
	// idleSince is when the first of the present run of idle rounds has ended, or zero.
	idleSince time.Time
	// told is nil unless the follower had caught up at this version.
	told    *proto.CaughtUp
	version int
}

// followerRun is the time since this coordinator has loaded or begun the follower. A run that ends once it has caught up tells people
// only then what it has held back, however many models it has published since.
type followerRun struct {
	once bool
	// firstLink is the number of the first link that ends in this run.
	firstLink uint64
}

// tendAndNoteIdle is tendFollower, and notes whether the follower has caught up.
func (m *Manager) tendAndNoteIdle(ctx context.Context, f *follower) error {
	m.mu.Lock()
	version, nextLook := f.version, f.arrivals.next
	m.mu.Unlock()
	err := m.tendFollower(ctx, f)
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case err != nil || f.version != version || m.AwaitsFile:
		f.catchingUp = catchingUp{}
	case !f.arrivals.next.Equal(nextLook):
		f.noteIdle(time.Now())
	}
	return err
}

// noteIdle follows a round that has looked for files and has changed nothing. The caller holds mu.
func (f *follower) noteIdle(now time.Time) {
	if f.busy() {
		f.catchingUp = catchingUp{}
		return
	}
	f.catchingUp = catchingUp{idleSince: cmp.Or(f.catchingUp.idleSince, now), version: f.version}
	growing := len(f.arrivals.settled) < len(f.arrivals.all) || f.arrivals.tables.growing
	if growing && now.Sub(f.catchingUp.idleSince) < growingPatience {
		return
	}
	stuck := f.stuck()
	told := &proto.CaughtUp{Stuck: stuck[:min(len(stuck), namedMax)], StuckCount: uint64(len(stuck))}
	settled := f.arrivals.settled // in the same order
	for _, file := range f.arrivals.all {
		if len(settled) > 0 && settled[0].Name == file.Name {
			settled = settled[1:]
		} else if len(told.Growing) < namedMax {
			told.Growing = append(told.Growing, file.Name)
		}
	}
	f.catchingUp.told = told
}

// busy reports whether a job is under way or about to begin, or a model is still to be published. The files of servers that
// wait for their interval do not count, because there are always more of them.
func (f *follower) busy() bool {
	head := f.chain.Head()
	if !f.listed || f.chain.Active() != nil || head != nil && head.Number != f.published {
		return true
	}
	if slices.ContainsFunc(f.chain, func(l chain.Link) bool { return l.Fresh.Pending() && l.Fresh.JobNumber > 0 }) {
		return true
	}
	next := f.plan().Take()
	return next != nil && !f.waitsForInterval(next)
}

// stuck names all that an idle follower's newest model lacks, and that a person should know of. A deleted file waits for nobody.
func (f *follower) stuck() (all []string) {
	plan := f.plan()
	for _, d := range plan.Decisions {
		switch d.Action {
		case chain.Hold:
			all = append(all, chain.Called(d.Files)+": "+d.Reason)
		case chain.Review:
			all = append(all, chain.Called(d.Files)+": "+d.Reason+", and cannot be checked until the next model is there")
		}
	}
	head := f.chain.Head()
	if head == nil {
		return all
	}
	if why := f.staleChampion(); why != "" {
		all = append(all, why)
	}
	retrains := f.retrains(f.chain)
	unserved := f.chain.Unserved(f.updates(head).ExpireSeconds())
	for _, link := range unserved {
		// Without times, a changed file may only have grown, which has given an update.
		if retrains && f.chain.Progress(link).Refused != "" || !retrains && plan.Dated() && !link.Revision.Accepted {
			all = append(all, f.revisionNote(link))
		}
	}
	if ahead := plan.Ahead(time.Now()); !ahead.IsZero() && (len(unserved) > 0 || !retrains) {
		all = append(all, "the days up to "+ahead.Format(time.DateOnly)+": their dates are in the future, so all real days count as far older ones and give no update")
	}
	return all
}

// caughtUp is what people are told, or nil. The caller holds mu.
func (f *follower) caughtUp() *proto.CaughtUp {
	if f.catchingUp.version != f.version {
		return nil
	}
	return f.catchingUp.told
}

// beginCatchingUp is for a caller that has just started the cluster, and will stop it once the follower has caught up. begin is
// as for beginFollowing, or nil.
func (m *Manager) beginCatchingUp(ctx context.Context, begin *proto.FollowJob) error {
	m.mu.Lock()
	old := m.follower
	m.mu.Unlock()
	if begin != nil {
		if err := m.beginFollowing(ctx, begin); err != nil {
			return err
		}
	}
	return m.commit(ctx, func(jobs Jobs) (*Write, error) {
		f := m.follower
		if f == nil {
			return nil, ErrNoFollower
		}
		f.catchingUp = catchingUp{}
		f.run.once = true
		f.decided = decided{}
		f.intake.lastFailure = time.Time{} // the cluster will not run for as long as a file waits after an interrupted job
		link := f.chain.Active()
		if old == nil || link == nil || link.Orphan() || old.job.Digest() == f.job.Digest() {
			return nil, nil
		}
		// The new files were there at the start, so the coordinator may have taken them before it heard of the changed job.
		e := jobs.Numbered(link.JobNumber)
		if !e.underWay() {
			return nil, nil
		}
		link.JobNumber = 0
		return jobs.Cancel(e.Number).and(m.setLinks(f, []chain.Link{*link})), nil
	})
}
