package coordinator

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// The coordinator's folder of checkpoints is bounded. A job that is done keeps only its model there, and only each person's newest
// jobs keep anything. Files go before the record says so, and a new leader repeats what was interrupted.

// The values of position.kept. It is empty until one of them holds.
const (
	keptAsked   = "asked" // all stay, because somebody has asked for one
	keptModel   = "model"
	keptNothing = "nothing"
)

// trialsKept is how many of a person's trials keep their models. A tuning exports each one before it submits the next, so this
// is enough for several tunings at once.
const trialsKept = 10

// needs reports whether a job that has yet to end or to be published continues from a model, or from any checkpoint in a run's
// folder. It goes by the last element, because people reach one store by several paths.
func (l *leader) needs(location string) bool {
	_, name := checkpoint.Split(location, 1)
	is := func(source string) bool {
		_, last := checkpoint.Split(source, 2)
		return source != "" && (path.Dir(last) == name || path.Base(last) == name)
	}
	return slices.ContainsFunc(l.entries, func(e *entry) bool { return slices.ContainsFunc(e.sources(), is) })
}

// sources are the models of other jobs that a job still needs. A follower looks after its own, and a job that is being
// published deletes old models itself.
func (e *entry) sources() []string {
	if e.over() && (!e.unpublished() || e.publication != nil) || e.submitted.Follows {
		return nil
	}
	all := []string{e.submitted.Source, e.position.status.GetRestoredFrom()}
	if from := e.position.Origin; from != nil && from.WarmStart && !e.position.inFinalStage() { // 0.6 has stored no Source
		all = append(all, from.Location)
	}
	return all
}

// ownRuns are the folders into which a job has written checkpoints.
func (e *entry) ownRuns() (all []string) {
	for generation := range e.position.Generation + 1 {
		all = append(all, e.jobOf(generation))
	}
	return all
}

// occupies reports whether a job has ended with checkpoints in the coordinator's folder.
func (e *entry) occupies() bool {
	return e.submitted.Expires && e.over() && e.aside == nil && len(e.position.status.GetCheckpoints()) > 0
}

// tendKept begins to delete the checkpoints that are due, for one job at a time. The caller holds mu.
func (l *leader) tendKept(ctx context.Context, now time.Time) {
	jobs, trials := map[string]int{}, map[string]int{} // the numbers of newer ones, by owner
	for _, e := range slices.Backward(l.entries) {
		if l.tidying || !e.occupies() {
			continue
		}
		newer, most := jobs, l.cfg.KeepJobs
		if e.submitted.Trial {
			newer, most = trials, trialsKept
		}
		newer[e.submitted.Owner]++
		kept := keptModel
		if l.cfg.KeepJobs > 0 && newer[e.submitted.Owner] > most {
			kept = keptNothing
		} else if e.position.Kept != "" || e.phase() != proto.Phase_PHASE_DONE {
			continue
		}
		if now.Before(e.tidyAt) {
			continue
		}
		e.tidyAt = now.Add(retryPause)
		if !slices.ContainsFunc(e.ownRuns(), l.needs) {
			l.tidying = true
			l.side.Go(func() { l.tidy(e.confined(ctx), e, kept) })
		}
	}
}

func (l *leader) tidy(ctx context.Context, e *entry, kept string) {
	if err := l.keepOnly(ctx, e, kept); err != nil && ctx.Err() == nil {
		l.log.Warn("old checkpoints are not deleted", "job", e.name, "error", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tidying = false
}

// keepOnly deletes checkpoints of an ended job, and notes that.
func (l *leader) keepOnly(ctx context.Context, e *entry, kept string) error {
	j, err := job.FromJSON(e.spec)
	if err != nil {
		return err
	}
	left, spare := l.spare(e, j, kept)
	if len(spare) > 0 {
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		if err := checkpoint.With(ctx, j.Spec.Checkpoint.Dir, func(b checkpoint.Bucket) error { return stored.Retire(ctx, b, spare...) }); err != nil {
			return err
		}
	}
	return l.commit(ctx, func(now time.Time) (*write, error) {
		if !slices.Contains(l.entries, e) {
			return nil, nil
		}
		return l.setPosition(e, now, func(p *position) {
			p.Kept = kept
			p.status.Checkpoints = left
			if kept == keptNothing && e.submitted.Trial {
				p.status.CheckpointError = "its checkpoints were deleted, because it is an old trial of a tuning"
			} else if kept == keptNothing {
				p.status.CheckpointError = fmt.Sprintf("its checkpoints were deleted unless they are pinned, because the coordinator keeps those of a person's last %d jobs (--keep-jobs)", l.cfg.KeepJobs)
			}
		}), nil
	})
}

// spare divides a job's checkpoints into those that stay and the names of the folders that go.
func (l *leader) spare(e *entry, j *job.Job, kept string) (left []*proto.CheckpointInfo, spare []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := e.position.status
	if kept == keptNothing {
		// Jobs of one name may share their data folder, and one that has resumed shares checkpoints.
		spare = e.ownRuns()
		if j.DataFolder() != "" {
			spare = append(spare, j.DataFolder())
		}
		for _, other := range l.entries {
			if other != e && (other.name == e.name || other.position.status.GetRestoredFrom() != "") && other.position.Kept != keptNothing {
				shared := other.runs()
				spare = slices.DeleteFunc(spare, func(folder string) bool { return slices.Contains(shared, folder) })
			}
		}
		return nil, spare
	}
	asked := j.Spec.Checkpoint.EverySteps > 0 || j.Spec.Checkpoint.EveryMinutes > 0 || j.Spec.Search != nil
	for _, c := range s.GetCheckpoints() {
		_, name := checkpoint.Split(c.GetLocation(), 2)
		model := c.GetStateHash() == s.GetModelHash() || c.GetLocation() == s.GetFinalStage().GetMeasured()
		if asked || model || !slices.Contains(e.ownRuns(), path.Dir(name)) {
			left = append(left, c)
		} else {
			spare = append(spare, name)
		}
	}
	return left, spare
}
