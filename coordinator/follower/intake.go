package follower

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// intake is what paces the jobs on new files.
type intake struct {
	// last is when this leader last began one, and notBefore when the next may begin after a failure.
	last, notBefore time.Time
	// lastFailure is when a job last came to no model, or when this leader took over.
	lastFailure time.Time
}

// beginJob begins a retraining if one is due, and otherwise the job on new files, which waits for any retraining.
func (m *Manager) beginJob(ctx context.Context, f *follower) error {
	wait, err := m.retrain(ctx, f)
	if err != nil || wait {
		return err
	}
	return m.takeFiles(ctx, f)
}

// waitsForInterval reports whether it is too early for a job on new files. Repeated jobs and full ones do not wait. The caller holds mu.
func (f *follower) waitsForInterval(changed []chain.Link) bool {
	e := f.job.Spec.Data.Events
	if e == nil || len(changed) != 1 || changed[0].Job != "" || len(changed[0].Files) == chain.FilesMax {
		return false
	}
	return time.Since(f.intake.last) < time.Duration(e.Interval)*time.Second
}

// takeFiles begins the next job: its record and which files it has are one write.
func (m *Manager) takeFiles(ctx context.Context, f *follower) error {
	m.mu.Lock()
	if !f.arrivals.unhandled || m.AwaitsFile || !f.listed || time.Now().Before(f.intake.notBefore) {
		m.mu.Unlock()
		return nil
	}
	all, before := f.chain, f.version
	changed := f.plan().Take()
	head := all.Head()
	if f.waitsForInterval(changed) || head != nil && f.notDue != before+1 || f.comparison.doneAt != before+1 {
		changed = nil // until the next look
	}
	f.arrivals.unhandled = changed != nil
	m.mu.Unlock()
	if changed == nil {
		return nil
	}
	link := &changed[len(changed)-1]
	link.Tables = f.arrivals.tables.digest
	if link.Job == "" {
		link.Steady = head == nil || head.Steady
		link.SharedOptimizer = head == nil || head.SharedOptimizer
		link.Accepts = link.Table && (head == nil || head.Accepts)
	}
	from, err := m.origin(ctx, f, head)
	if err != nil {
		return err
	}
	if link.Job == "" { // else it has its number from the cluster that took these files
		if link.Number, err = m.Storage.TakeNumber(ctx, f.record.Models, link.Number); err != nil {
			return fmt.Errorf("number the next model: %w", err)
		}
	}
	files, err := m.nameFiles(ctx, f, link.Files)
	if err != nil {
		return fmt.Errorf("the job for new files: %w", err)
	}
	j, err := f.jobOf(link, head, from, files)
	if err != nil {
		return fmt.Errorf("the job for new files: %w", err)
	}
	if e := j.Spec.Data.Events; e != nil {
		e.Trained = job.NewTrained(f.tag(), link.Number, all.Trained(f.arrivals.all, link))
	}
	for _, file := range link.Files {
		_, written := job.ParseFeedback(file.Name)
		j.Spec.Data.FeedbackUntil = max(j.Spec.Data.FeedbackUntil, written)
	}
	if delay := j.Spec.Data.LabelDelay; delay.Waits() {
		delay.Window.Without = all.Barred()
		var skipped []string
		if f.retrains(all) {
			skipped = all.BeforeChange(link, f.delay())
		}
		delay.Window.Superseded = all.Superseded(f.arrivals.all, skipped...)
		delay.Window.With = all.Replacements(f.delay())
	}
	if link.Comparison, err = m.compareRetrained(ctx, f, all, j, files); err != nil {
		return err
	}
	link.Dropped = head != nil && head.Fresh != nil && j.Spec.From.Replaces == ""
	a, err := m.admit(ctx, f, j, files.snapshot)
	if (errors.Is(err, job.ErrNewLayers) || err == nil && a.Unlearns != "") && f.retrains(all) && !f.retrainedForEdit(head) {
		return m.retrainForEdit(ctx, f, *head)
	}
	if err != nil {
		return fmt.Errorf("the job for new files: %w", err)
	}
	if head == nil && a.From != nil && slices.ContainsFunc(all, func(l chain.Link) bool { return l.Hash == a.From.StateHash }) {
		return fmt.Errorf("the first model is to be trained again, but --from now names one of the later models, %s: name the model that the training began with", a.Location)
	}
	chained := head != nil && a.From.Rows >= m.ChainedRows && from == checkpoint.Join(f.checkpointDir, a.From.Name)
	resumes := link.Job != "" // in the cluster that took these files
	return m.commit(ctx, func(jobs Jobs) (*Write, error) {
		if f != m.follower || f.version != before {
			return nil, nil // somebody has corrected it meanwhile
		}
		number, w, err := a.Submit(chained, resumes)
		if err != nil {
			return nil, err
		}
		f.intake.last = time.Now()
		link.Job, link.JobNumber = j.Metadata.Name, number
		for _, file := range link.Files[:min(len(link.Files), filesTold)] {
			m.Log.Info("a file is taken", "file", file.Name, "job", link.Job, "late", file.Late)
		}
		return w.and(m.setLinks(f, changed)), nil
	})
}

// admit checks a job of the follower, with as many shards as its model was last given.
func (m *Manager) admit(ctx context.Context, f *follower, j *job.Job, snapshot []byte) (*Admission, error) {
	m.mu.Lock()
	shards := f.record.Shards
	m.mu.Unlock()
	if shards > 0 {
		j = j.WithShards(shards)
	}
	return m.Cluster.Admit(ctx, j, snapshot)
}
