package follower

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto/job"
)

// MergeOrder is the work of DataFiles.Merge.
type MergeOrder struct {
	Data job.Data
	// Models is the model store, and Follower stands in the names of merged files.
	Models, Follower string
	Merges           []chain.Merge
	Present          []chain.File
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

// mergeRounds bounds the calls of DataFiles.Merge for one model: one after an interruption, one for the merges, and one for removals.
const mergeRounds = 3

// mergeServedFiles lets the files of servers be merged, once for each published model and while no job reads any.
func (m *Manager) mergeServedFiles(ctx context.Context, f *follower) error {
	all := m.chainOf(f)
	head := f.publishedSince(all, f.merged)
	if f.job.Spec.Data.Events == nil || head == nil || all.Active() != nil {
		return nil
	}
	f.merged = head.Number
	for range mergeRounds {
		changed, failed := m.Storage.Merge(ctx, MergeOrder{f.job.Spec.Data, f.record.Models, f.tag(), all.Merges(f.arrivals.all, f.record.Keep), f.arrivals.all})
		if f.mergeTrouble.isNew(failed) && ctx.Err() == nil {
			m.Log.Warn("the servers' files cannot be merged, or cleared of removed users; training goes on", "error", failed)
		}
		if !changed {
			break
		}
		m.mu.Lock()
		f.arrivals.next = time.Time{}
		m.mu.Unlock()
		if err := m.lookForFiles(ctx, f); err != nil {
			return err
		}
	}
	return nil
}
