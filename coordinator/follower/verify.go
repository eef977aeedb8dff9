package follower

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// A checkpoint is verified before its model is judged, before a job continues from it, and periodically. The servers
// hold the last job's model until the next job begins, so a damaged checkpoint can usually be written again, whole.

const (
	// verifyPause is between two periodic checks, and at least verifyShare times as long as one takes, up to verifyPauseMax.
	verifyPause    = 10 * time.Second
	verifyShare    = 100
	verifyPauseMax = time.Hour
)

// ErrNotHeld is wrapped by Cluster.Checkpoint if the servers do not hold the job's model.
var ErrNotHeld = errors.New("the servers no longer hold the model")

// integrity is what a follower knows of its checkpoints. Only Run uses it, except for the notice.
type integrity struct {
	checkpoint.Verifier
	next time.Time
	// lost is the location of the last checkpoint that was found to be beyond repair.
	lost string
	// notice is the last damage that was found, in the link with the number noticed.
	notice  string
	noticed uint64
}

// secure verifies the checkpoint of a link's model, and writes it again from the servers' memory if it is damaged.
// It returns where the sound one is. The error is checkpoint.Lost if there is none.
func (m *Manager) secure(ctx context.Context, f *follower, link *chain.Link, location string) (string, error) {
	damage := f.integrity.Verify(ctx, location)
	if !checkpoint.Lost(damage) {
		return location, damage
	}
	if err := m.storeIsThere(ctx, f); err != nil {
		return "", err
	}
	if f.integrity.lost == location {
		return location, damage
	}
	written, err := m.Cluster.Checkpoint(ctx, link.JobNumber, f.checkpointDir)
	if errors.Is(err, ErrNotHeld) {
		f.integrity.lost = location
		m.notify(f, link, "the checkpoint of model %s is lost, and training continues from what is intact: %v; %v", link.Name(), damage, err)
		return location, damage
	}
	if err == nil {
		err = f.integrity.Verify(ctx, written)
	}
	if err != nil { // not Lost: the servers keep the model, and it is tried again
		return "", fmt.Errorf("the checkpoint of model %s has to be written again (%v), which failed: %v", link.Name(), damage, err)
	}
	m.notify(f, link, "the checkpoint of model %s was written again in full from the servers' memory: %v", link.Name(), damage)
	return written, nil
}

// storeIsThere fails if files may be missing because a volume is not mounted, or because another cluster has gone on.
func (m *Manager) storeIsThere(ctx context.Context, f *follower) error {
	if list, err := m.ownList(ctx, f); list != nil || err != nil {
		return err
	}
	if last, err := m.Storage.Last(ctx, f.record.Models); last > 0 || err != nil {
		return err
	}
	return fmt.Errorf("the model store %s is empty or gone: check that its volume is mounted", f.record.Models)
}

// lostOrigin is the damage of the head's checkpoint, if a job has continued from that.
func (m *Manager) lostOrigin(ctx context.Context, f *follower, s *proto.JobStatus) error {
	head := m.chainOf(f).Head()
	j, err := job.FromJSON(s.GetSpec())
	if err != nil || head == nil || j.Spec.From == nil || j.Spec.From.Published().Model != head.Checkpoint {
		return nil
	}
	if err := f.integrity.Verify(ctx, head.Checkpoint); checkpoint.Lost(err) {
		return err
	}
	return nil
}

// notify logs damage that the follower gets past by itself, and shows it with the link.
func (m *Manager) notify(f *follower, link *chain.Link, format string, a ...any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f.integrity.notice = fmt.Sprintf(format, a...)
	f.integrity.noticed = link.Number
	m.Log.Warn("stored files are damaged or missing", "detail", f.integrity.notice)
}

// secureHead is secure for the newest model. It records a new location in the chain.
func (m *Manager) secureHead(ctx context.Context, f *follower, head *chain.Link) error {
	location, err := m.secure(ctx, f, head, head.Checkpoint)
	if err != nil || location == head.Checkpoint {
		return err
	}
	head.Checkpoint = location
	return m.amend(ctx, f, head.Number, func(l *chain.Link) { l.Checkpoint = location })
}

// verify is the periodic check. If the checkpoint is lost that the job under way began with, the job goes on in
// memory, unless a server has restarted and needs that checkpoint. A model of which nothing is left is trained again.
func (m *Manager) verify(ctx context.Context, f *follower) error {
	head := m.chainOf(f).Head()
	begin := time.Now()
	if head == nil || head.Checkpoint == "" || begin.Before(f.integrity.next) {
		return nil
	}
	err := m.secureHead(ctx, f, head)
	if damage := err; checkpoint.Lost(damage) {
		_, unread := m.Cluster.ReadModel(ctx, checkpoint.Join(f.line().Store, head.Name()))
		err = m.commit(ctx, func(jobs Jobs) (*Write, error) {
			link := f.chain.Active()
			if f == m.follower && link == nil && errors.Is(unread, checkpoint.ErrNone) {
				return m.setLinks(f, f.chain.Retrain(head.Number, damage.Error())), nil
			}
			if f != m.follower || link == nil || jobs.ChainedTo() == "" || !jobs.Stranded(link.JobNumber) {
				return nil, nil
			}
			return jobs.Cancel(link.JobNumber).and(m.setLinks(f, f.chain.Interrupted(damage.Error(), false))), nil
		})
	}
	if err == nil {
		f.integrity.next = time.Now().Add(max(verifyPause, min(verifyShare*time.Since(begin), verifyPauseMax)))
	}
	return err
}

// origin is what the job after a model continues from: its checkpoint, or else the published model.
func (m *Manager) origin(ctx context.Context, f *follower, head *chain.Link) (string, error) {
	if head == nil {
		return "", nil
	}
	damage := m.secureHead(ctx, f, head)
	if !checkpoint.Lost(damage) {
		return head.Checkpoint, damage
	}
	model := checkpoint.Join(f.line().Store, head.Name())
	of, err := m.Cluster.ReadModel(ctx, model)
	if err == nil && of.Compact {
		err = errors.New("it was fitted into a serving budget")
	}
	if err != nil {
		return "", fmt.Errorf("the checkpoint of model %s is lost (%v), and the published model cannot replace it: %w. "+
			"Put a sound copy back, or return to an earlier model with fathom follow back and then retry the later files", head.Name(), damage, err)
	}
	m.notify(f, head, "training continues from the published model %s, with its weights but without its optimizer state: %v", head.Name(), damage)
	return model, nil
}
