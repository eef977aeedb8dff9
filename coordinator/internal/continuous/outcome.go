package continuous

import (
	"context"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/internal/chain"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
)

// emptySplit is part of the error of a job whose holdout leaves a split without records.
const emptySplit = "by data.holdout, which divides them into the splits"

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
	if e != nil && !e.ended() {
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
	case e.GetPhase() == proto.Phase_PHASE_FAILED && f.chain.Head() != nil && strings.Contains(e.GetError(), job.NoneMatured):
		return m.setLinks(f, f.chain.TooEarly())
	case e.GetErrorIsInput() && f.chain.Head() == nil && link.Table && e.says(emptySplit):
		changed = f.chain.Unsplit(e.GetError())
	case e.GetPhase() == proto.Phase_PHASE_FAILED && f.chain.Overtaken(f.arrivals.all) != nil:
		return m.setLinks(f, f.chain.Overtaken(f.arrivals.all))
	case e.GetPhase() == proto.Phase_PHASE_FAILED && faultsContent(e, link.Files):
		changed = f.chain.Blamed(e.GetError())
	case e.GetPhase() == proto.Phase_PHASE_FAILED:
		changed = f.chain.Interrupted(e.GetError(), e.GetErrorIsInput())
	case e.Checkpoint == "":
		changed = f.chain.Interrupted("its job has made no checkpoint of the model", false)
	case f.judgement.job != link.JobNumber:
		return nil // the gate comes first
	case f.judgement.damage != nil:
		changed = f.chain.Interrupted(f.judgement.damage.Error(), false)
	case f.judgement.rejection != nil:
		changed = f.chain.Rejected(*f.judgement.rejection)
		for _, file := range changed[0].Files[:min(len(changed[0].Files), filesTold)] {
			if file.HeldBack != "" {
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
		f.retries.lastFailure = time.Now()
		if to.Once {
			f.intake.notBefore = time.Now().Add(TroublePause) // what was missing may come back
		}
		m.Log.Error("files are not trained on", "job", link.Job, "files", len(link.Files), "now", to.State, "error", to.Why)
	}
	return m.setLinks(f, changed)
}
