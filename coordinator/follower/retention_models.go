package follower

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// oldModels is what deleteModelsAndLeftovers remembers.
type oldModels struct {
	// done says that nothing is left to delete until the chain changes.
	done bool
	// inUse has the models that could not be deleted because of a label, each with the head at that time. They are tried again
	// after the next model. Only Run uses it.
	inUse map[uint64]uint64
}

// deleteModelsAndLeftovers deletes the models that are too many, and the checkpoints of jobs that came to no model.
func (m *Manager) deleteModelsAndLeftovers(ctx context.Context, f *follower) error {
	var head *chain.Link
	var old, left []leftover
	err := m.commit(ctx, func(jobs Jobs) (*Write, error) {
		head = f.chain.Head()
		if f.oldModels.done || !f.listed || head != nil && head.Number != f.published {
			return nil, nil // the list and the pointer move first
		}
		for _, link := range f.chain.Unkept(f.record.Keep) { // without a head, the pointer names one of them
			if head != nil && f.oldModels.inUse[link.Number] != head.Number && link.Checkpoint != jobs.ChainedTo() && !needed(jobs, link.Name(), link.Checkpoint) {
				old = append(old, leftover{link, runsOf(jobs, link.JobNumber)})
			}
		}
		var rest bool
		left, rest = f.leftovers(jobs)
		f.oldModels.done = !rest && len(old)+len(left) == 0
		return nil, nil
	})
	if err != nil {
		return err
	}
	for _, s := range old {
		if err := m.removeModel(ctx, f, s.link, s.runs); errors.Is(err, ErrModelInUse) {
			f.oldModels.inUse[s.link.Number] = head.Number
		} else if err != nil {
			return fmt.Errorf("delete model %s: %w", s.link.Name(), err)
		}
	}
	for _, s := range left {
		if err := m.removeLeftover(ctx, f, s, s.link.Job, func(l *chain.Link) { l.JobNumber = 0 }); err != nil {
			return err
		}
	}
	return nil
}

// removeLeftover deletes what a job has left, and notes that in its link.
func (m *Manager) removeLeftover(ctx context.Context, f *follower, s leftover, job string, note func(*chain.Link)) error {
	if err := f.removeRuns(ctx, f.checkpointDir, job, s.runs); err != nil {
		return fmt.Errorf("delete the checkpoints of %s: %w", job, err)
	}
	return m.amend(ctx, f, s.link.Number, note)
}

// needed reports whether a waiting job continues from the model of a name, or from its checkpoint.
func needed(jobs Jobs, name, location string) bool {
	run, _ := checkpoint.Split(location, 1)
	return jobs.Needs(name) || jobs.Needs(run)
}

// removeModel deletes a model with its checkpoints, and notes it.
func (m *Manager) removeModel(ctx context.Context, f *follower, link chain.Link, runs []string) error {
	folder, step := checkpoint.Split(link.Checkpoint, 2)
	run, _, _ := strings.Cut(step, "/")
	if err := m.Storage.Remove(ctx, f.line().Store, link.Name()); err != nil {
		return err
	}
	if err := f.removeRuns(ctx, folder, link.Job, append(runs, run)); err != nil {
		return err
	}
	m.Log.Info("an old model is deleted", "name", link.Name())
	return m.amend(ctx, f, link.Number, func(l *chain.Link) { l.Checkpoint = "" })
}

// leftover is what the job of a link has left: the folders of its runs.
type leftover struct {
	link chain.Link
	runs []string
}

func runsOf(jobs Jobs, number uint64) []string {
	if e := jobs.Numbered(number); e != nil {
		return slices.Clone(e.Runs())
	}
	return nil
}

// leftovers finds what may be deleted; rest: there will be more when a cancelled job has ended.
func (f *follower) leftovers(jobs Jobs) (all []leftover, rest bool) {
	for _, link := range f.chain.Scrap() {
		runs := runsOf(jobs, link.JobNumber)
		if jobs.Numbered(link.JobNumber).underWay() || slices.ContainsFunc(runs, jobs.Needs) {
			rest = true
		} else {
			all = append(all, leftover{link, runs})
		}
	}
	return all, rest
}

// removeRuns deletes all checkpoints of a job's runs, but for the files that others build on. In its own folder,
// which no other follower shares, it also finds the runs of an earlier cluster by their job's name.
func (f *follower) removeRuns(ctx context.Context, folder, job string, runs []string) error {
	return checkpoint.With(ctx, folder, func(b checkpoint.Bucket) error {
		if folder == checkpoint.Join(f.record.Models, checkpointsFolder) {
			names, err := b.List(ctx, "")
			if err != nil {
				return err
			}
			for _, name := range names {
				if run, _, _ := strings.Cut(name, "/"); strings.TrimRight(run, "0123456789abcdef") == job+"-" {
					runs = append(runs, run)
				}
			}
		}
		slices.Sort(runs)
		return stored.Retire(ctx, b, slices.Compact(runs)...)
	})
}
