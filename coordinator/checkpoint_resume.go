package coordinator

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/store"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/version"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// A job that a coordinator was started with may have been trained before, by a cluster whose store is lost.
// Once the workers have hashed the data, and before any shard is placed, the leader looks for a checkpoint
// of the same name, settings, data and version of fathom. Training on from there gives the same model as
// training from the start. A job that has lost a shard resumes in the same way: see lost_majority.go.

// resumeTries is how often the place of checkpoints is read before the job trains from the start instead. An outage is waited for.
const resumeTries = 6

// resume begins to look for such a checkpoint, on the side. The caller holds mu.
func (c *checkpoints) resume(ctx context.Context) {
	l, r := c.leader, c.run
	if !r.position.Resumes || r.position.Digest == "" || c.resuming {
		return
	}
	c.resuming = true
	spec, at, fallbacks := r.spec, r.position, r.fallbacks()
	verifier := &checkpoint.Verifier{Elsewhere: l.dispatcher.Verify}
	find := func() (*manifestSource, error) {
		if at.startsOver() {
			return firstUsable(ctx, verifier, spec, at, fallbacks)
		}
		return newestOwn(ctx, verifier, spec, at.Digest)
	}
	l.side.Go(func() {
		from, err := find()
		for try := 1; (c.awaitsList(err) || err != nil && try < resumeTries) && ctx.Err() == nil; try++ {
			if ctxtime.Sleep(ctx, retryPause) {
				from, err = find()
			}
		}
		if ctx.Err() != nil {
			return
		}
		unread := err
		if err != nil {
			from = nil
			l.log.Warn("the job trains from the start: its earlier checkpoints, if there are any, cannot be read", "job", r.name, "error", err)
		}
		err = l.commit(ctx, func(now time.Time) (*write, error) {
			if r != l.active() {
				return nil, nil
			}
			if from == nil && at.startsOver() && r.lacksItsBeginning() {
				r.fail(false, "%s, and no checkpoint of the job can be used (%v): submit it again", restartNotice, unread)
				return nil, nil
			}
			return l.resumeFrom(r, from, now), nil
		})
		if errors.Is(err, store.ErrTooLarge) { // any other failure ends the leadership
			l.tooLarge(r.entry, err)
		}
	})
}

// awaitsList reports whether the search for a checkpoint has met an outage that the job still waits for.
func (c *checkpoints) awaitsList(err error) bool {
	c.leader.mu.Lock()
	defer c.leader.mu.Unlock()
	c.unlisted = ""
	if bucket.Passing(err, false) && c.run == c.leader.active() {
		c.unlisted = err.Error()
	}
	return c.unlisted != ""
}

// resumeFrom is the write that lets a job start again from a checkpoint; with nil, that lets it go on as it is.
func (l *leader) resumeFrom(r *run, from *manifestSource, now time.Time) *write {
	if from == nil {
		return l.setPosition(r.entry, now, func(p *position) {
			p.Resumes = false
			p.status.Checkpoints = nil
			p.Pinned = nil
		})
	}
	w := l.setPosition(r.entry, now, func(p *position) {
		if p.startsOver() {
			p.startOverFrom(from, now)
			return
		}
		inherited := p.status.GetInherited()
		*p = *positionFrom(from, from.job, now)
		p.status.Inherited, p.status.SpecDigest = inherited, r.position.status.GetSpecDigest()
		p.status.CreatedUnixNano = from.position.status.GetCreatedUnixNano() // it must not overtake jobs that began later
	})
	if from.search != nil {
		w.ops = append(w.ops, store.Put(l.keys.search(r.number), from.search.encode()))
	}
	return w.then(func() {
		r.entry.record, l.run = from.search, nil // the job is pending again
		l.log.Info("the job continues from its newest checkpoint", "job", r.name, "step", from.origin.Step, "location", from.origin.Location)
	})
}

// newestOwn finds the newest usable checkpoint that a job has made with the data of a digest; nil: there is none.
func newestOwn(ctx context.Context, v *checkpoint.Verifier, spec []byte, data string) (*manifestSource, error) {
	j, err := job.FromJSON(spec)
	if err != nil {
		return nil, err
	}
	listing, cancel := context.WithTimeout(ctx, 5*manifestTimeout)
	defer cancel()
	all, err := checkpointsLike(listing, j.Spec.Checkpoint.Dir, &checkpoint.Manifest{Job: j.Metadata.Name, SpecDigest: j.Digest(), DataDigest: data, Program: version.Read().Fathom})
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		from, err := readSource(ctx, j, c.GetLocation())
		if err != nil {
			return nil, err
		}
		if from.best() != 0 && len(from.position.Pinned) == 0 {
			continue // it could not end with its best model
		}
		if err := from.verify(ctx, v); !checkpoint.Lost(err) {
			return from, err
		}
	}
	return nil, nil
}

// verify reads the files that a job needs to reach its end from this checkpoint. If the servers found the damage, it would fail the job.
func (s *manifestSource) verify(ctx context.Context, v *checkpoint.Verifier) error {
	err := v.Verify(ctx, s.origin.Location)
	for _, c := range s.position.status.GetCheckpoints() {
		if err == nil && c.GetStep() == s.best() && c.GetLocation() != s.origin.Location {
			err = v.Verify(ctx, c.GetLocation())
		}
	}
	return err
}

// checkpointsLike lists the complete checkpoints in a folder that are of the same training as a manifest, the
// highest step first.
func checkpointsLike(ctx context.Context, dir string, like *checkpoint.Manifest) (found []*proto.CheckpointInfo, err error) {
	err = checkpoint.With(ctx, dir, func(b checkpoint.Bucket) error {
		all, err := checkpoint.List(ctx, b)
		for _, e := range all {
			m := e.Manifest
			if m == nil || e.Name != m.Name() || m.Job != like.Job || m.SpecDigest != like.SpecDigest || m.DataDigest != like.DataDigest || m.Program != like.Program {
				continue
			}
			if err := checkpoint.Present(ctx, b, m); errors.Is(err, checkpoint.ErrDamaged) {
				continue
			} else if err != nil {
				return err
			}
			found = append(found, &proto.CheckpointInfo{Location: checkpoint.Join(dir, e.Name), Step: m.Step, StateHash: m.StateHash,
				Bytes: uint64(m.Bytes()), CreatedUnixNano: m.Created.UnixNano()})
		}
		return err
	})
	slices.SortStableFunc(found, func(a, b *proto.CheckpointInfo) int {
		return cmp.Or(cmp.Compare(b.GetStep(), a.GetStep()), cmp.Compare(b.GetCreatedUnixNano(), a.GetCreatedUnixNano()))
	})
	return found, err
}

// best is the step of the best validation before the checkpoint, if the job is to end with that model; else 0.
func (s *manifestSource) best() (step uint64) {
	if !s.restoresBest {
		return 0
	}
	for _, score := range s.position.stageScores() {
		if score.GetBest() {
			step = score.GetVersion()
		}
	}
	return step
}

// pinBest finds the checkpoint of that step beside the one that a job continues from, and keeps it for the job's end.
func (s *manifestSource) pinBest(ctx context.Context, m *checkpoint.Manifest) error {
	step := s.best()
	dir, name := checkpoint.Split(s.origin.Location, 2)
	if step == 0 || name != m.Name() { // a copy under another name has no neighbours
		return nil
	}
	all, err := checkpointsLike(ctx, dir, m)
	if i := slices.IndexFunc(all, func(c *proto.CheckpointInfo) bool { return c.GetStep() == step }); i >= 0 {
		s.position.status.Checkpoints = all[i : i+1]
		s.position.pin(step)
	}
	return err
}

// finalCheckpoint is the location of a checkpoint of the model that a job has ended with; "": there is none.
func (e *entry) finalCheckpoint() string {
	hash := e.position.status.GetModelHash()
	for _, c := range slices.Backward(e.position.status.GetCheckpoints()) {
		if c.GetStateHash() == hash {
			return c.GetLocation()
		}
	}
	if from := e.position.Origin; from != nil && !from.WarmStart && from.Hash == hash {
		return from.Location
	}
	return ""
}
