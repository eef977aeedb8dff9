package continuous

import (
	"cmp"
	"context"

	"github.com/fathom-train/fathom/coordinator/internal/chain"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Rejection is why the publishing gate has stopped a follower's job.
type Rejection = chain.Rejection

// Gate is implemented by Surroundings that check a job before its model is published.
type Gate interface {
	// Judge checks the files and the model of a job that is done. It returns nil if they pass.
	// The status names the model store as its publication.
	Judge(ctx context.Context, s *proto.JobStatus, checkpoint string) (*Rejection, error)
}

// judgement is the gate's answer about one job. It is stored with the link that follows from it; a leader that dies
// before then is followed by one that asks again.
type judgement struct {
	job       uint64
	rejection *Rejection
	// damage is why the job's checkpoint or the one before is lost, so that no verdict counts.
	damage error
	// age is that of the job's calendar.
	age int64
	// found is what the gate has measured of a table's periods.
	found []chain.Finding
}

// judge asks the gate about the job of the link under way, once that is done.
func (m *Manager) judge(ctx context.Context, f *follower) error {
	var link *chain.Link
	var s *proto.JobStatus
	var location string
	var accepted bool
	err := m.commit(ctx, func(jobs Jobs) (_ *Write, err error) {
		if link = f.chain.Active(); link != nil && !link.Orphan() && f.judgement.job != link.JobNumber {
			if e := jobs.Numbered(link.JobNumber); e != nil && e.GetPhase() == proto.Phase_PHASE_DONE && e.Checkpoint != "" {
				location = e.Checkpoint
				accepted = f.chain.Accepted() && f.chain.Head().Fresh != nil && !link.Dropped
				s, err = jobs.Status(e.Number)
			} else {
				err = observe(m.reporter, jobs, e)
			}
		}
		return nil, err
	})
	if err != nil || s == nil {
		return err
	}
	location, damage := m.secure(ctx, f, link, location)
	if damage != nil && !checkpoint.Lost(damage) {
		return damage
	}
	rejection, err := rejectUnfit(link, s)
	if err != nil {
		return err
	}
	if m.gate != nil && f.job.Gated() && damage == nil && rejection == nil {
		ctx, cancel := context.WithTimeout(m.Errands.offer(ctx), publishTimeout)
		defer cancel()
		s.Publication = &proto.Publication{Models: f.record.Models}
		rejection, err = m.gate.Judge(ctx, s, location) // released files, too: they are the next reference
		if err != nil || rejection != nil {
			damage = m.lostOrigin(ctx, f, s)
		}
		if err != nil && damage == nil {
			return err
		}
		// Whoever has accepted a weaker model knows that it is weaker.
		if link.Overruled() || accepted && rejection != nil && len(rejection.Files)+len(rejection.Matured) == 0 {
			rejection = nil
		} else if rejection, err = m.rejectChanged(ctx, f, link, rejection); err != nil {
			return err
		}
	}
	var found []chain.Finding
	if link.Table && m.tables != nil && f.job.Gated() && damage == nil {
		if found, err = m.tables.Periods(ctx, location); err != nil {
			return err
		}
	}
	var age int64
	if f.updates(link) != nil {
		trained, err := job.FromJSON(s.GetSpec())
		if err != nil {
			return err
		}
		age = cmp.Or(trained.Calendar(), &job.Calendar{}).Age
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	f.judgement = judgement{link.JobNumber, rejection, damage, age, found}
	return nil
}

// rejectChanged replaces a verdict that is about other bytes than the model was trained on. A file that has changed
// is then taken again like any other that changes while it is aside.
func (m *Manager) rejectChanged(ctx context.Context, f *follower, link *chain.Link, r *Rejection) (*Rejection, error) {
	now, err := m.Surroundings.Arrivals(ctx, f.job.Spec.Data)
	if err != nil {
		return nil, err
	}
	present := map[string]chain.File{}
	for _, is := range now {
		present[is.Name] = is
	}
	reasons := map[string]string{}
	for _, was := range link.Files {
		if is, there := present[was.Name]; there && !chain.Same(is, was) {
			reasons[was.Name] = "it changed while it was trained on"
		}
	}
	if len(reasons) > 0 {
		return &Rejection{Files: reasons}, nil
	}
	for i := 0; r != nil && i < len(r.Matured); i++ { // they are checked again once they differ from what they are now
		held := &r.Matured[i]
		if is, there := present[held.Name]; there {
			held.Size, held.Version = is.Size, is.Version
		}
	}
	return r, nil
}
