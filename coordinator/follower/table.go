package follower

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// date gives the files of a table the times of their records. Each is read once at most. An event log is no table, but a
// list of files that only grows.
func (m *Manager) date(ctx context.Context, f *follower, files []chain.File) (err error) {
	if f.job.Spec.Data.Events != nil {
		return nil
	}
	dated := map[string]chain.File{}
	for _, i := range m.chainOf(f).Dated(files) {
		file := &files[i]
		if was, known := f.arrivals.dated[file.Name]; known && chain.Same(was, *file) {
			file.Span = was.Span
		} else if file.Span, err = m.Storage.Span(ctx, f.job, *file); err != nil {
			return err
		}
		dated[file.Name] = *file
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	f.arrivals.dated = dated
	return nil
}

// named is how a job names some files.
type named struct {
	// patterns are their names, unless those are too many. They are then the follower's own patterns, and snapshot says which
	// files they stand for. some is a sample of the names.
	patterns, some []string
	snapshot       []byte
}

func (m *Manager) nameFiles(ctx context.Context, f *follower, files []chain.File) (n named, err error) {
	n.patterns = chain.Names(files)
	if chain.FitOneJob(files) || len(files) == 1 {
		return n, nil
	}
	const sampled = 200
	for i := 0; i < len(files); i += 1 + len(files)/sampled {
		n.some = append(n.some, files[i].Name)
	}
	ctx, cancel := context.WithTimeout(ctx, arrivalsTimeout)
	defer cancel()
	n.patterns, n.snapshot, err = m.Storage.Select(ctx, f.job.Spec.Data, n.patterns)
	return n, err
}

// comparison is what compare remembers. Only Run writes it.
type comparison struct {
	// doneAt is one more than the version of the follower at which nothing differed, as of the look before next.
	doneAt int
	next   time.Time
	// unread is the same for the last version whose newest model could not be read.
	unread int
}

// compare settles the differences between the table and what the newest model has learned, other than new periods.
func (m *Manager) compare(ctx context.Context, f *follower) error {
	m.mu.Lock()
	all, version, now := f.chain, f.version, f.arrivals
	plan := f.plan()
	m.mu.Unlock()
	if f.comparison.doneAt == version+1 && f.comparison.next.Equal(now.next) {
		return nil
	}
	f.comparison.doneAt = 0
	differences := plan.Differences()
	found, err := m.review(ctx, f, all, differences)
	if checkpoint.Lost(err) || fault.IsInput(err) { // the update that could mend the checkpoint waits for this step
		if f.comparison.unread != version+1 {
			m.Log.Warn("files of earlier days wait for the next model, because the newest one cannot check them", "error", err)
		}
		f.comparison.unread = version + 1
	} else if err != nil {
		return fmt.Errorf("check the files of earlier days: %w", err)
	}
	if len(found) == 0 {
		if deleted := plan.Deleted(); deleted != nil {
			_, err := m.revise(ctx, f, version, deleted)
			return err
		}
		f.comparison.doneAt, f.comparison.next = version+1, now.next
	}
	for i, d := range differences[:len(found)] {
		changed := all.Revise(d, found[i])
		if f.skips(all, d) {
			changed = all.Skip(d)
		}
		if version, err = m.revise(ctx, f, version, changed); err != nil || version < 0 {
			return err
		}
		all = all.Apply(changed)
	}
	return nil
}

// skips reports whether a difference has only records that neither an update nor a retraining would read.
func (f *follower) skips(all chain.Chain, d chain.Difference) bool {
	return d.Backfill && !f.retrains(all)
}

// reviewedMax bounds the files of one review, unless a single difference has more.
const reviewedMax = 5000

// review returns the findings of the gate for the first of some differences.
func (m *Manager) review(ctx context.Context, f *follower, all chain.Chain, differences []chain.Difference) ([][]chain.Finding, error) {
	var periods [][]chain.File
	var counts []int
	files := 0
	for i := 0; i < len(differences) && files < reviewedMax; i++ {
		own := differences[i].Periods
		if !f.job.Gated() || f.skips(all, differences[i]) {
			own = nil
		}
		periods = append(periods, own...)
		counts = append(counts, len(own))
		files += len(slices.Concat(own...))
	}
	each := make([][]chain.Finding, len(counts))
	if len(periods) == 0 {
		return each, nil
	}
	found, err := m.Storage.Review(ctx, f.line().Store, f.job, periods, all.Head().Checkpoint)
	if err != nil {
		return nil, err
	}
	for i, count := range counts {
		each[i], found = found[:count], found[count:]
	}
	return each, nil
}

// linksPerRevision is how many links one write changes. Each may be large.
const linksPerRevision = 2

// revise stores changed links in their order, if the follower still has some version. It returns the next one, or else -1.
func (m *Manager) revise(ctx context.Context, f *follower, version int, changed []chain.Link) (int, error) {
	m.Log.Info("the table has other files for days that have been learned", "link", changed[0].Name(), "state", changed[0].State)
	for part := range slices.Chunk(changed, linksPerRevision) {
		stored := false
		err := m.commit(ctx, func(Jobs) (*Write, error) {
			if stored = f == m.follower && f.version == version; !stored {
				return nil, nil // somebody has corrected it meanwhile
			}
			return m.setLinks(f, part), nil
		})
		if err != nil || !stored {
			return -1, err
		}
		version++
	}
	return version, nil
}

// noteOf tells people what the follower has decided by itself about the files of a link. The caller holds mu.
func (f *follower) noteOf(l chain.Link) string {
	switch {
	case l.Revision == nil || l.State != chain.Trained:
		return l.Note
	case l.Note != "":
		return l.Note + "; " + f.revisionNote(l)
	}
	return f.revisionNote(l)
}

// revisionNote says what has changed in the periods of a link, and what follows from that.
func (f *follower) revisionNote(l chain.Link) string {
	then := "which makes a retraining due"
	switch p := f.chain.Progress(l); {
	case p.Refused != "":
		then = "and the served model lacks that, because " + p.Refused + "; to accept the next retrained model anyway: fathom follow retry " + retrainedWord
	case p.Read:
	case f.source == nil: // only the model store has been read
		then = "and no retraining has read that yet"
	case l.Revision.Accepted:
		then = "and somebody has accepted that it waits for the next retraining"
	case !f.retrains(f.chain):
		then = "and the model does not learn that, because this follower does not retrain; to go on without it: fathom follow retry " + retrainedWord
	case l.Number < f.chain[len(f.chain)-f.chain.RecentLinks(f.updates(f.chain.Head()).ExpireSeconds())].Number:
		then = "and no retraining reads records that old"
	}
	return l.Revision.What + ", " + then
}
