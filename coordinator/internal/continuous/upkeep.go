package continuous

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/internal/chain"
	"github.com/fathom-train/fathom/coordinator/job"
)

// Merger is implemented by Surroundings that can rewrite the files of servers.
type Merger interface {
	// Merge completes an interrupted merge, or else does those that are due and drops removed users from the other files. It
	// reports whether it has changed anything.
	Merge(ctx context.Context, order MergeOrder) (changed bool, err error)
}

// MergeOrder is the work of a Merger.
type MergeOrder struct {
	Data job.Data
	// Models is the model store, and Follower stands in the names of merged files.
	Models, Follower string
	Merges           []chain.Merge
	Present          []FollowedFile
}

// upkeep is how far a follower has merged its files and folded its chain. Only Run uses it.
type upkeep struct {
	// merged and folded are the heads for which that is done.
	merged, folded uint64
	// trouble is why the last merge has failed.
	trouble string
}

// tag tells the files that this follower has merged from those of another one, whose models have other numbers.
func (f *follower) tag() string {
	store, _, _ := strings.Cut(f.record.Models, "?")
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte(f.job.Metadata.Name+" "+store)))
}

func (f *follower) markMerged(files []chain.File) {
	tag := f.tag()
	for i := range files {
		if served, ok := job.ParseServed(files[i].Name); ok && served.Follower == tag {
			files[i].Whole = true // it must not be missed after a rollback because it is new
			files[i].Merged = served.Model
		}
	}
}

// splitQuiet returns the files that a job trains on, and the names of those that it only stores. It needs some to train on.
func splitQuiet(files []chain.File, continues bool) (learned []chain.File, quiet []string) {
	for _, file := range files {
		if file.Quiet {
			quiet = append(quiet, file.Name)
		} else {
			learned = append(learned, file)
		}
	}
	if len(learned) == 0 || !continues {
		return files, nil
	}
	return learned, quiet
}

// mergeRounds bounds the calls of a Merger for one model: one after an interruption, one for the merges, and one for removals.
const mergeRounds = 3

// merge lets the files of servers be merged, once for each published model and while no job reads any.
func (m *Manager) merge(ctx context.Context, f *follower) error {
	merger, ok := m.Surroundings.(Merger)
	m.mu.Lock()
	all, published := f.chain, f.published
	m.mu.Unlock()
	head := all.Head()
	if !ok || f.job.Spec.Data.Events == nil || head == nil || head.Number != published || head.Number == f.upkeep.merged || all.Active() != nil {
		return nil
	}
	f.upkeep.merged = head.Number
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	for range mergeRounds {
		changed, failed := merger.Merge(m.asOwner(ctx, f), MergeOrder{f.job.Spec.Data, f.record.Models, f.tag(), all.Merges(f.found, f.record.Keep), f.found})
		if failed != nil && failed.Error() != f.upkeep.trouble && ctx.Err() == nil {
			f.upkeep.trouble = failed.Error()
			m.Log.Warn("the servers' files cannot be merged, or cleared of removed users; training goes on", "error", failed)
		}
		if !changed {
			break
		}
		m.mu.Lock()
		f.looked = time.Time{}
		m.mu.Unlock()
		if err := m.lookForFiles(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

// wholeLive replaces linksTold where kept models reach back days, so that a rollback to one of them fits into one write.
const wholeLive = 40

// wholeLinks is how many of the newest links keep the names of their files.
func (f *follower) wholeLinks(head *chain.Link) int {
	switch {
	case head.Day != 0:
		return wholeLive
	case f.retrainShare(head) > 0:
		return max(linksTold, f.chain.RecentLinks(f.updates(head).ExpireSeconds())+1)
	}
	return linksTold
}

// fold bounds the chain, once for each model.
func (m *Manager) fold(ctx context.Context, f *follower) (err error) {
	for more := true; more && err == nil; {
		err = m.commit(ctx, func(jobs Jobs) (*Write, error) {
			head := f.chain.Head()
			more = false
			if f != m.follower || head == nil || head.Number != f.published || head.Number == f.upkeep.folded {
				return nil, nil
			}
			changed, removed := f.chain.Fold(f.found, f.record.Keep, f.wholeLinks(head))
			if len(changed)+len(removed) == 0 {
				f.upkeep.folded = head.Number
				return nil, nil
			}
			more = true
			w := m.changeLinks(f, changed, removed)
			names := map[string]bool{}
			for _, link := range removed {
				names[link.Job] = true
				names[f.freshName(&link)] = true
			}
			if forget := jobs.Forget(names); forget != nil {
				w = w.and(forget)
			}
			return w, nil
		})
	}
	return err
}
