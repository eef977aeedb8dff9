package continuous

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/internal/chain"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

const (
	// lookPause is between two looks for new files, and at least lookShare times as long as a look
	// takes: a folder may have many. A look may also be slow because a request hung, hence lookPauseMax.
	lookPauseMax = time.Minute
	lookPause    = time.Second
	lookShare    = 20
	// arrivalsTimeout bounds a look, publishTimeout the export of a model.
	arrivalsTimeout = 5 * time.Minute
	publishTimeout  = 2 * time.Hour
	// TroublePause is between two tries to go on.
	TroublePause = 10 * time.Second
)

// Run trains on new files while the leadership lasts.
func (m *Manager) Run(ctx context.Context) {
	for ctx.Err() == nil {
		pause := tick
		m.mu.Lock()
		f := m.follower
		m.mu.Unlock()
		outage := false
		if f != nil && f.aside == nil {
			err := m.tendFollower(ctx, f)
			if errors.Is(err, ErrDeposed) || ctx.Err() != nil {
				return // the leadership ends
			}
			if err != nil { // the metrics still count the files that arrive
				_ = m.lookForFiles(ctx, f) // if this fails, too, it is the trouble once the other has gone
			}
			m.mu.Lock()
			trouble := ""
			if err != nil {
				trouble, pause = err.Error(), TroublePause
			}
			if trouble != f.trouble && err != nil {
				m.Log.Error("the next model cannot be trained or published", "error", err)
			}
			f.trouble, outage = trouble, bucket.Passing(err, false)
			m.mu.Unlock()
		}
		m.Outage.Store(outage)
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// tendFollower does what is due: it takes in a job that has ended, publishes its model, looks for files
// and begins the next job.
func (m *Manager) tendFollower(ctx context.Context, f *follower) error {
	if err := m.judge(ctx, f); err != nil {
		return err
	}
	if err := m.commit(ctx, func(jobs Jobs) (*Write, error) {
		if f != m.follower {
			return nil, nil
		}
		return m.ended(f, jobs), nil
	}); err != nil {
		return err
	}
	if err := m.leaveWithdrawn(ctx, f); err != nil {
		return err
	}
	if err := m.verify(ctx, f); err != nil {
		return err
	}
	if err := m.saveList(ctx); err != nil {
		return err
	}
	if err := m.publish(ctx, f); err != nil {
		return err
	}
	if err := m.lookForFiles(ctx, f); err != nil {
		return err
	}
	if err := m.merge(ctx, f); err != nil {
		return err
	}
	if err := m.retry(ctx, f); err != nil {
		return err
	}
	wait, err := m.retrain(ctx, f)
	if err == nil && !wait {
		err = m.takeFiles(ctx, f)
	}
	if err != nil {
		return err
	}
	return errors.Join(m.repair(ctx, f), m.tidy(ctx, f), m.thin(ctx, f), m.fold(ctx, f)) // last: who may not delete still trains
}

// publish makes the newest model known.
func (m *Manager) publish(ctx context.Context, f *follower) error {
	m.mu.Lock()
	head, published, listed := f.chain.Head(), f.published, f.listed
	m.mu.Unlock()
	if head == nil || head.Number == published || !listed {
		return nil
	}
	ctx, cancel := context.WithTimeout(m.Errands.offer(ctx), publishTimeout)
	defer cancel()
	if err := m.Surroundings.Publish(m.asOwner(ctx, f), f.record.Models, head.Name(), head.Checkpoint); err != nil {
		return fmt.Errorf("publish model %s: %w", head.Name(), err)
	}
	if err := m.report(ctx, f, head); err != nil { // afterwards, so that servers need not wait for it
		return fmt.Errorf("report on model %s: %w", head.Name(), err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if now := f.chain.Head(); now != nil && now.Number == head.Number {
		f.published = head.Number
		m.Log.Info("a model is published", "model", head.Name(), "hash", head.Hash, "at", f.record.Models)
	}
	return nil
}

// lookForFiles notes which files are there, now and then.
func (m *Manager) lookForFiles(ctx context.Context, f *follower) error {
	begin := time.Now()
	if begin.Before(f.looked) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, arrivalsTimeout)
	defer cancel()
	found, err := m.Surroundings.Arrivals(ctx, f.job.Spec.Data)
	if err != nil {
		return fmt.Errorf("look for new files: %w", err)
	}
	f.markMerged(found)
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	f.looked = now.Add(max(lookPause, min(lookShare*now.Sub(begin), lookPauseMax)))
	f.found = found
	f.seen, f.fresh = f.settling.Still(found, now), true
	var changed []chain.File
	if f.job.Spec.Data.LabelDelay == nil { // otherwise files are meant to get their late labels
		changed = f.chain.Changed(f.seen)
	}
	for _, file := range changed {
		if len(f.changed) < len(changed) {
			m.Log.Warn("a file has changed since it was trained on; it is not trained on again", "file", file.Name)
		}
	}
	f.changed = changed
	f.count()
	return nil
}

// waitsForInterval reports whether it is too early for a job on new files. Repeated jobs and full ones do not wait. The caller holds mu.
func (f *follower) waitsForInterval(changed []chain.Link) bool {
	e := f.job.Spec.Data.Events
	if e == nil || len(changed) != 1 || changed[0].Job != "" || len(changed[0].Files) == chain.FilesMax {
		return false
	}
	return time.Since(f.taken) < time.Duration(e.Interval)*time.Second
}

// takeFiles begins the next job: its record and which files it has are one write.
func (m *Manager) takeFiles(ctx context.Context, f *follower) error {
	m.mu.Lock()
	if !f.fresh || m.AwaitsFile || !f.listed || time.Now().Before(f.notBefore) {
		m.mu.Unlock()
		return nil
	}
	all, before := f.chain, f.version
	changed, head := all.Take(f.seen), all.Head()
	if f.waitsForInterval(changed) || head != nil && f.retrained != before+1 {
		changed = nil // until the next look
	}
	f.fresh = changed != nil
	m.mu.Unlock()
	if changed == nil {
		return nil
	}
	link := &changed[len(changed)-1]
	if link.Job == "" {
		link.Steady = head == nil || head.Steady
	}
	from, err := m.origin(ctx, f, head)
	if err != nil {
		return err
	}
	j, err := f.jobOf(link, head, from)
	if err != nil {
		return fmt.Errorf("the job for new files: %w", err)
	}
	if e := j.Spec.Data.Events; e != nil {
		e.Trained = job.NewTrained(f.tag(), link.Number, all.Trained(f.found, link))
	}
	if link.Contest, err = m.contest(ctx, f, head, j); err != nil {
		return err
	}
	a, err := m.admit(ctx, f, j)
	if err != nil {
		return fmt.Errorf("the job for new files: %w", err)
	}
	if head == nil && a.From != nil && slices.ContainsFunc(all, func(l chain.Link) bool { return l.Hash == a.From.StateHash }) {
		return fmt.Errorf("the first model is to be trained again, but --from now names one of the later models, %s: name the model that the training began with", a.Location)
	}
	chained := head != nil && a.From.Rows >= m.ChainedRows && from == checkpoint.Join(f.job.Spec.Checkpoint.Dir, a.From.Name)
	resumes := link.Job != "" // in the cluster that took these files
	return m.commit(ctx, func(jobs Jobs) (*Write, error) {
		if f != m.follower || f.version != before {
			return nil, nil // somebody has corrected it meanwhile
		}
		number, w, err := a.Submit(chained, resumes)
		if err != nil {
			return nil, err
		}
		f.taken = time.Now()
		link.Job, link.JobNumber = j.Metadata.Name, number
		for _, file := range link.Files {
			m.Log.Info("a file is taken", "file", file.Name, "job", link.Job, "late", file.Late)
		}
		return w.and(m.setLinks(f, changed)), nil
	})
}

// admit checks a job of the follower, with as many shards as its model was last given.
func (m *Manager) admit(ctx context.Context, f *follower, j *job.Job) (*Admission, error) {
	m.mu.Lock()
	shards := f.record.Shards
	m.mu.Unlock()
	if shards > 0 {
		j = j.WithShards(shards)
	}
	return m.Cluster.Admit(ctx, j)
}
