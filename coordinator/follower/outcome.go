package follower

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

// recordOutcome stores what has become of the link under way, once its job has ended.
func (m *Manager) recordOutcome(ctx context.Context, f *follower) error {
	return m.commit(ctx, func(jobs Jobs) (*Write, error) {
		if f != m.follower {
			return nil, nil
		}
		return m.ended(f, jobs), nil
	})
}

// ended is the write after the job of the link under way has ended; nil: it goes on.
func (m *Manager) ended(f *follower, jobs Jobs) *Write {
	link := f.chain.Active()
	f.backlog.queued = nil
	if link == nil || link.Orphan() {
		return nil
	}
	e := jobs.Numbered(link.JobNumber)
	if e.underWay() {
		if e.GetPhase() == proto.Phase_PHASE_PENDING {
			f.backlog.queued = link.Files
		}
		return nil
	}
	var changed []chain.Link
	switch {
	case e == nil:
		changed = f.chain.Interrupted("its job is gone", false)
	case e.GetPhase() == proto.Phase_PHASE_CANCELLED:
		changed = f.chain.Cancelled()
	case e.GetErrorCause() == job.CauseTooFew && f.chain.Head() != nil:
		return m.setLinks(f, f.chain.TooEarly(f.tooFew()))
	case e.GetPhase() == proto.Phase_PHASE_FAILED:
		changed = f.failed(link, e)
	case e.Checkpoint == "":
		changed = f.chain.Interrupted("its job has made no checkpoint of the model", false)
	case f.judgement.job != link.JobNumber:
		return nil // the gate comes first
	case f.judgement.damage != nil:
		changed = f.chain.Interrupted(f.judgement.damage.Error(), false)
	case f.judgement.rejection != nil:
		changed = f.chain.Rejected(*f.judgement.rejection, f.arrivals.all, f.judgement.found...)
		for _, file := range changed[0].Files[:min(len(changed[0].Files), filesTold)] {
			if changed[0].StateOf(file) == chain.HeldBack {
				m.Log.Error("the publishing gate holds a file back", "file", file.Name, "job", link.Job, "reason", file.HeldBack)
			}
		}
	default:
		changed = f.chain.Done(e.GetModelHash(), e.Checkpoint, f.judgement.found...)
		changed[0].Age = f.judgement.age
		if note := changed[0].Note; note != "" {
			m.Log.Warn(note, "job", link.Job)
		}
	}
	if to := changed[0]; to.State != chain.Trained {
		f.intake.lastFailure = time.Now()
		if to.Once {
			f.intake.notBefore = time.Now().Add(TroublePause) // what was missing may come back
		}
		level := slog.LevelError
		if to.CountOf(chain.Unusual, chain.Unfinished) == len(to.Files) { // nothing has gone wrong
			level = slog.LevelInfo
		}
		m.Log.Log(context.Background(), level, "files are not trained on", "job", link.Job, "files", len(link.Files), "now", to.State, "error", to.Why)
	}
	return m.setLinks(f, changed)
}

// failed returns the link under way after its job has failed. It goes by the cause, because the text of an error quotes the data.
func (f *follower) failed(link *chain.Link, e *Job) []chain.Link {
	overtaken := f.chain.Overtaken(f.arrivals.all)
	// Bad content may also be that of a validation file.
	own := slices.ContainsFunc(link.Files, func(file chain.File) bool { return file.IsAt(e.GetErrorFile()) })
	switch cause := e.GetErrorCause(); {
	case (cause == job.CauseTooFew || cause == job.CauseEmptySplit) && f.chain.Head() == nil && link.Table:
		return f.chain.TooEarly(e.GetError())
	case overtaken != nil:
		return overtaken
	case cause == job.CauseSideTable:
		return f.chain.BlameTables(e.GetError())
	case cause == job.CauseContent && own:
		return f.chain.Blamed(e.GetError(), e.GetErrorFile())
	}
	return f.chain.Interrupted(e.GetError(), e.GetErrorIsInput())
}

// tooFew says why some files give no update yet.
func (f *follower) tooFew() string {
	if f.delay() > 0 {
		return "too few records are old enough for data.label_delay, so these files go with the next ones"
	}
	return "these files have too few records for an update, so they go with the next ones"
}
