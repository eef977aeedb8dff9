package follower

import (
	"context"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// deleteSpareCheckpoints deletes, once for each published model, what neither a rollback nor the next update needs: the other
// checkpoints of the kept models' jobs, retrained models that have had their turn, and the records of old jobs.
func (m *Manager) deleteSpareCheckpoints(ctx context.Context, f *follower) error {
	var head *chain.Link
	var spare []string
	var spent []leftover
	err := m.commit(ctx, func(jobs Jobs) (*Write, error) {
		if head = f.publishedSince(f.chain, f.spared); head == nil || !f.listed {
			head = nil
			return nil, nil
		}
		spare = f.spareNames(jobs, head)
		spent = f.spentRetrainings(jobs, head)
		return jobs.Forget(f.oldJobs()), nil
	})
	if err != nil || head == nil {
		return err
	}
	if len(spare) > 0 {
		if err := checkpoint.With(ctx, f.checkpointDir, func(b checkpoint.Bucket) error { return checkpoint.Retire(ctx, b, spare...) }); err != nil {
			return fmt.Errorf("delete the checkpoints that no rollback needs: %w", err)
		}
	}
	for _, s := range spent {
		was := s.link.Fresh // after a rollback to this link, it is trained again
		forget := func(l *chain.Link) { l.Fresh = &chain.Fresh{Job: was.Job, Why: was.Why, Corrects: was.Corrects} }
		if err := m.removeLeftover(ctx, f, s, was.Job, forget); err != nil {
			return err
		}
	}
	f.spared = head.Number
	return nil
}

// spareNames names the checkpoints of kept models' jobs that do not hold those models. The one from before the final
// stage stays where a budget may need it: for the newest model, and to repair a small one.
func (f *follower) spareNames(jobs Jobs, head *chain.Link) (names []string) {
	for _, link := range f.chain {
		if link.Checkpoint == "" {
			continue
		}
		e := jobs.Numbered(link.JobNumber)
		if e == nil || slices.ContainsFunc(e.Runs(), jobs.Needs) {
			continue
		}
		needed := []string{link.Checkpoint, e.Checkpoint, jobs.ChainedTo()}
		if link.Number == head.Number || len(e.GetFrontier()) > 0 || f.job.Spec.Budget.Serves() {
			needed = append(needed, e.GetFinalStage().GetMeasured())
		}
		for _, c := range e.GetCheckpoints() {
			_, name := checkpoint.Split(c.GetLocation(), 2)
			if !slices.Contains(needed, c.GetLocation()) && c.GetLocation() == checkpoint.Join(f.checkpointDir, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// spentRetrainings are those of other links than the head that still have checkpoints.
func (f *follower) spentRetrainings(jobs Jobs, head *chain.Link) (all []leftover) {
	for _, link := range f.chain {
		fresh := link.Fresh
		if fresh == nil || fresh.Pending() || link.Number == head.Number || fresh.JobNumber == 0 && fresh.Checkpoint == "" {
			continue
		}
		all = append(all, leftover{link, runsOf(jobs, fresh.JobNumber)})
	}
	return all
}

// oldJobs names the jobs whose metrics are no longer shown, and whose checkpoints are deleted.
func (f *follower) oldJobs() map[string]bool {
	names := map[string]bool{}
	for _, link := range f.chain[:max(0, len(f.chain)-linksTold)] {
		if link.State != chain.Trained || link.Checkpoint != "" {
			continue
		}
		names[link.Job] = true
		if link.Fresh != nil && link.Fresh.JobNumber == 0 {
			names[link.Fresh.Job] = true
		}
	}
	return names
}
