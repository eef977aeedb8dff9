package follower

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// An update sees one file, which is too little to find an interaction that the model lacks. So a follower now and then
// trains from scratch on its recent files (chain.Fresh), while it would otherwise be idle. When that is due follows from
// the chain alone, and new files wait for it, so the models do not depend on timing.

// freshAttempts is how often a retraining is tried that fails for other reasons than its input.
const freshAttempts = 3

// retrain begins, takes in or cancels a training from scratch. It reports whether new files have to wait.
func (m *Manager) retrain(ctx context.Context, f *follower) (wait bool, err error) {
	var all chain.Chain
	var version int
	err = m.commit(ctx, func(jobs Jobs) (*Write, error) {
		if f != m.follower {
			return nil, nil
		}
		all = f.chain
		version = f.version
		var w *Write
		w, wait = m.tendFresh(f, jobs)
		wait = wait || m.AwaitsFile || !f.listed
		return w, nil
	})
	head := all.Head()
	if err != nil || wait || head == nil || f.notDue == version+1 {
		return wait, err
	}
	if !f.due(all) {
		f.notDue = version + 1
		return false, nil
	}
	// A file that still grows may replace a learned one. After a start, that goes for all files.
	if since := f.arrivals.growingSince; f.comparison.doneAt != version+1 || !since.IsZero() && time.Since(since) < growingPatience/2 {
		return true, nil
	}
	m.mu.Lock()
	rewriting := f.plan().Rewriting()
	m.mu.Unlock()
	if rewriting { // that may take hours, so new files go ahead
		return false, nil
	}
	window := f.updates(head).ExpireSeconds()
	recent := all.Recent(f.arrivals.all, window)
	fresh := *cmp.Or(head.Fresh, &chain.Fresh{Job: f.freshName(head), Corrects: all.Revised(window)})
	a, err := m.admitFresh(ctx, f, head, recent)
	if bucket.Passing(err, false) || ctx.Err() != nil {
		return true, cmp.Or(err, ctx.Err())
	}
	if err != nil {
		fresh.Why = err.Error()
		m.Log.Warn("the model is not retrained from scratch, and updates go on", "job", fresh.Job, "error", err)
	}
	return true, m.commit(ctx, func(Jobs) (w *Write, err error) {
		if f != m.follower || f.version != version {
			return nil, nil // somebody has corrected it meanwhile
		}
		if a == nil {
			return m.setFresh(f, *head, fresh), nil
		}
		if fresh.JobNumber, w, err = a.Submit(false, head.Fresh != nil); err != nil {
			return nil, err
		}
		m.Log.Info("the model is retrained from scratch", "job", fresh.Job, "files", len(recent))
		return w.and(m.setFresh(f, *head, fresh)), nil
	})
}

// retrainedForEdit reports whether a link's retraining is one that the job, as it is now, has called for.
func (f *follower) retrainedForEdit(l *chain.Link) bool {
	return l.Fresh != nil && l.Fresh.Edit == f.job.Digest()
}

// retrainForEdit makes a retraining due, because an update under the edited job would lose what the head has learned. It replaces
// a retraining under an earlier job.
func (m *Manager) retrainForEdit(ctx context.Context, f *follower, head chain.Link) error {
	fresh := chain.Fresh{Job: f.freshName(&head), Edit: f.job.Digest()}
	due := func(l *chain.Link) { l.Fresh = &fresh }
	m.Log.Warn("the job has changed so that an update would lose what the model has learned, so it is retrained first", "model", head.Name())
	if head.Fresh == nil {
		return m.amend(ctx, f, head.Number, due)
	}
	replaced := leftover{link: head}
	err := m.commit(ctx, func(jobs Jobs) (*Write, error) {
		replaced.runs = runsOf(jobs, head.Fresh.JobNumber)
		return nil, nil
	})
	if err != nil {
		return err
	}
	return m.removeLeftover(ctx, f, replaced, fresh.Job, due)
}

func (m *Manager) setFresh(f *follower, link chain.Link, fresh chain.Fresh) *Write {
	link.Fresh = &fresh
	return m.setLinks(f, []chain.Link{link})
}

// freshName is as long as the name of the link's own job, which was checked.
func (f *follower) freshName(l *chain.Link) string {
	return fmt.Sprintf("%s-r%05d", f.job.Metadata.Name, l.Number)
}

// tendFresh is the write that follows from the job of a retraining. busy says that there is such a job.
func (m *Manager) tendFresh(f *follower, jobs Jobs) (_ *Write, busy bool) {
	at := slices.IndexFunc(f.chain, func(l chain.Link) bool { return l.Fresh.Pending() && l.Fresh.JobNumber > 0 })
	if at < 0 {
		return nil, false
	}
	link := f.chain[at]
	head := f.chain.Head()
	fresh := *link.Fresh
	switch e := jobs.Numbered(fresh.JobNumber); {
	case e == nil:
		fresh = failedOnce(fresh, "its job is gone")
	case e.underWay() && (head == nil || head.Number != link.Number || f.retrainShare(head) == 0):
		return jobs.Cancel(e.Number), true
	case e.underWay():
		return nil, true
	case e.GetPhase() == proto.Phase_PHASE_CANCELLED:
		fresh.Why = "its job was cancelled"
	case e.GetErrorIsInput() && e.GetErrorCause() != job.CauseUnreachable:
		fresh.Why = e.GetError()
	case e.GetPhase() == proto.Phase_PHASE_FAILED || e.Checkpoint == "":
		fresh = failedOnce(fresh, cmp.Or(e.GetError(), "its job has made no checkpoint"))
	default:
		fresh.Hash = e.GetModelHash()
		fresh.Checkpoint = e.Checkpoint
	}
	return m.setFresh(f, link, fresh), true
}

// failedOnce returns a retraining that is to be tried again, or given up.
func failedOnce(fresh chain.Fresh, why string) chain.Fresh {
	fresh.Checkpoint = ""
	fresh.Failures++
	if fresh.Failures < freshAttempts {
		fresh.JobNumber = 0
	} else {
		fresh.Why = why
	}
	return fresh
}

// retrainShare is that of the job which would continue from a link.
func (f *follower) retrainShare(l *chain.Link) float64 {
	if u := f.updates(l); u != nil && f.job.Spec.Data.Retrieval() == nil {
		return *u.RetrainShare
	}
	return 0
}

// retrains reports whether the follower of a chain can train from scratch.
func (f *follower) retrains(all chain.Chain) bool {
	head := all.Head()
	if head == nil || f.retrainShare(head) == 0 {
		return false
	}
	// The model that the follower began with knows ids that are in none of its files.
	return f.job.Spec.From == nil || all.RecentLinks(f.updates(head).ExpireSeconds()) < len(all)
}

// due reports whether a retraining is to begin: because much is new since the last one, or because learned records have changed.
func (f *follower) due(all chain.Chain) bool {
	if active := all.Active(); !f.retrains(all) || active != nil && !active.Orphan() {
		return false
	}
	head := all.Head()
	window := f.updates(head).ExpireSeconds()
	return head.Fresh.Pending() || all.Outdated(window, f.retrainShare(head)) || head.Fresh == nil && all.Revised(window)
}

// admitFresh checks the job of a retraining. If some recent files are gone, the comparison shows whether the others are enough.
func (m *Manager) admitFresh(ctx context.Context, f *follower, head *chain.Link, recent []chain.File) (*Admission, error) {
	if len(recent) == 0 {
		return nil, errors.New("the recent files are gone: keep them for spec.updates.expire_days")
	}
	files, err := m.nameFiles(ctx, f, recent)
	if err != nil {
		return nil, err
	}
	shift, err := m.Storage.LabelShift(ctx, head.Checkpoint)
	if err != nil {
		return nil, err
	}
	j, err := f.freshJob(head, files, shift)
	if err != nil {
		return nil, err
	}
	return m.admit(ctx, f, j, files.snapshot)
}

// compareRetrained lets an update continue from the head's retrained model, if that is the better one. It returns the outcome in words.
func (m *Manager) compareRetrained(ctx context.Context, f *follower, all chain.Chain, update *job.Job, files named) (string, error) {
	head := all.Head()
	if head == nil || head.Fresh == nil || head.Fresh.Checkpoint == "" || f.retrainShare(head) == 0 || update.Spec.From.Model != head.Checkpoint {
		return "", nil
	}
	fresh := *head.Fresh
	if damage := f.integrity.Verify(ctx, fresh.Checkpoint); checkpoint.Lost(damage) {
		err := m.amend(ctx, f, head.Number, func(l *chain.Link) { l.Fresh = new(failedOnce(fresh, damage.Error())) })
		return "", cmp.Or(err, fmt.Errorf("the retrained model is lost: %w", damage))
	} else if damage != nil {
		return "", damage
	}
	from := &job.From{Model: fresh.Checkpoint, StateHash: fresh.Hash, Schedule: update.Spec.From.Schedule, Replaces: head.Checkpoint, ReplacesHash: head.Hash}
	if all.Accepted() {
		update.Spec.From = from
		return "continues from the retrained model, which somebody has accepted", nil
	}
	const dropped = "the retrained model is not used: "
	if f.retrainedForEdit(head) {
		update.Spec.From = from
		return "continues from the model that was retrained for the changed job", nil
	} else if fresh.Edit != "" {
		return dropped + "the job has changed again", nil
	}
	if why, err := outgrows(ctx, update.Spec.Budget, head); why != "" || err != nil {
		return dropped + why, err
	}
	scored := *update
	if files.snapshot != nil {
		scored.Spec.Data.Train = files.some
	}
	compare, continues := m.Storage.Compare, "continues from the retrained model: "
	if fresh.Corrects {
		compare, continues = m.Storage.CompareCorrected, "continues from the retrained model, which has the changes of the table: "
	}
	wins, scores, err := compare(ctx, f.line().Store, &scored, fresh.Checkpoint)
	if !wins || err != nil {
		return dropped + scores, err
	}
	update.Spec.From = from
	return continues + scores, nil
}
