package follower

import (
	"cmp"
	"context"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// judgement is the gate's answer about one job. It is stored with the link that follows from it; a leader that dies
// before then is followed by one that asks again. Only Run uses it.
type judgement struct {
	job       uint64
	rejection *chain.Rejection
	// damage is why the job's checkpoint or the one before is lost, so that no verdict counts.
	damage error
	// age is that of the job's calendar.
	age int64
	// found is what the gate has measured of a table's periods.
	found []chain.Finding
}

// judge asks the gate about the job of the link under way, once that is done.
func (m *Manager) judge(ctx context.Context, f *follower) error {
	var j Judged
	var accepted bool
	err := m.commit(ctx, func(jobs Jobs) (_ *Write, err error) {
		link := f.chain.Active()
		if link == nil || link.Orphan() || f.judgement.job == link.JobNumber {
			return nil, nil
		}
		e := jobs.Numbered(link.JobNumber)
		if e == nil || e.GetPhase() != proto.Phase_PHASE_DONE || e.Checkpoint == "" {
			return nil, observe(m.Storage, jobs, e)
		}
		j = Judged{Link: *link, Checkpoint: e.Checkpoint}
		accepted = f.chain.Accepted() && f.chain.Head().Fresh != nil && !link.Dropped
		j.Status, err = jobs.Status(e.Number)
		return nil, err
	})
	if err != nil || j.Status == nil {
		return err
	}
	verdict := judgement{job: j.Link.JobNumber}
	if j.Checkpoint, err = m.secure(ctx, f, &j.Link, j.Checkpoint); checkpoint.Lost(err) {
		verdict.damage = err
	} else if err != nil {
		return err
	} else if err := m.askGate(ctx, f, &j, &verdict, accepted); err != nil {
		return err
	}
	f.judgement = verdict
	return nil
}

// askGate completes the verdict about a job whose checkpoint is sound, and enters the job into the history. accepted says that
// somebody wants its model although it is the weaker one.
func (m *Manager) askGate(ctx context.Context, f *follower, j *Judged, verdict *judgement, accepted bool) (err error) {
	if verdict.rejection, err = rejectUnfit(&j.Link, j.Status); err != nil {
		return err
	}
	var r *chain.Rejection
	gated := f.job.Gated() && verdict.rejection == nil
	if gated { // released files, too: they are the next reference
		j.Status.Publication = &proto.Publication{Models: f.line().Store}
		r, err = m.Storage.Judge(ctx, j.Status, j.Checkpoint)
	}
	if err != nil || r != nil {
		verdict.damage = m.lostOrigin(ctx, f, j.Status)
	}
	if verdict.damage != nil {
		return nil
	} else if err != nil {
		return err
	}
	excused := !gated || j.Link.Overruled() || accepted && r != nil && len(r.Files)+len(r.Matured) == 0
	if excused && r != nil && r.Tables != "" && !j.Link.TablesReleased { // whoever has released a day has not seen tonight's tables
		r, excused = &chain.Rejection{Tables: r.Tables}, false
	}
	if j.Present = f.arrivals.all; !excused || j.Present == nil {
		if j.Present, err = m.Storage.Arrivals(ctx, f.job.Spec.Data); err != nil {
			return err
		}
	}
	if !excused {
		verdict.rejection = rejectChanged(j, r)
	}
	if j.Link.Table {
		if verdict.found, err = m.Storage.Periods(ctx, j.Checkpoint); err != nil {
			return err
		}
	}
	if f.updates(&j.Link) != nil {
		trained, err := job.FromJSON(j.Status.GetSpec())
		if err != nil {
			return err
		}
		verdict.age = cmp.Or(trained.Calendar(), &job.Calendar{}).Age
	}
	return m.enterJob(ctx, f, j)
}

// rejectChanged replaces a verdict that is about other bytes than the model was trained on. A file that has changed
// is then taken again like any other that changes while it is aside.
func rejectChanged(j *Judged, r *chain.Rejection) *chain.Rejection {
	present := map[string]chain.File{}
	for _, is := range j.Present {
		present[is.Name] = is
	}
	reasons := map[string]string{}
	for _, was := range j.Link.Files {
		if is, there := present[was.Name]; there && !chain.Same(is, was) {
			reasons[was.Name] = "it changed while it was trained on"
		}
	}
	if len(reasons) > 0 {
		return &chain.Rejection{Files: reasons}
	}
	for i := 0; r != nil && i < len(r.Matured); i++ { // they are checked again once they differ from what they are now
		held := &r.Matured[i]
		if is, there := present[held.Name]; there {
			held.Size, held.Version = is.Size, is.Version
		}
	}
	return r
}
