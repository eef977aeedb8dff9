package follower

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower/chain"
	"github.com/fathom-train/fathom/proto/job"
)

const (
	// lookPause is between two looks for new files, and at least lookShare times as long as a look
	// takes: a folder may have many. A look may also be slow because a request hung, hence lookPauseMax.
	lookPauseMax = time.Minute
	lookPause    = time.Second
	lookShare    = 20
	// settlingTime is how long a file on disk must stand still before it is read.
	settlingTime = 5 * time.Second
	// alarmTime is how long the metrics count a held-back file at least. Later models may come faster than an alert fires.
	alarmTime = time.Hour
)

// arrivals is what the last look for files has found.
type arrivals struct {
	settling chain.Settling
	tables   tableFiles
	// next is when the next look is due.
	next time.Time
	// all has the files that are there, and settled those of them that no longer grow.
	all, settled []chain.File
	// dated has the settled files of a table by name, with the times of their records.
	dated map[string]chain.File
	// growingSince is the first of the looks in a row at which some file was still growing, or zero.
	growingSince time.Time
	// unhandled says that a job may be due, because there has been a look or a change of the chain since takeFiles last found none.
	unhandled bool
}

// backlog is what people and metrics are told of the files that no model has yet.
type backlog struct {
	// queued are the files whose job waits for its turn.
	queued []chain.File
	// waiting and heldBack count files, as of the last look.
	waiting, heldBack int
	// heldSince has, by their names, when the files of heldBack first asked for a person.
	heldSince map[string]time.Time
}

// lookForFiles notes which files are there, now and then.
func (m *Manager) lookForFiles(ctx context.Context, f *follower) error {
	begin := time.Now()
	if begin.Before(f.arrivals.next) {
		return nil
	}
	listing, cancel := context.WithTimeout(ctx, arrivalsTimeout)
	defer cancel()
	found, err := m.Storage.Arrivals(listing, f.job.Spec.Data)
	if err != nil {
		return fmt.Errorf("look for new files: %w", err)
	}
	tables, err := m.lookAtTables(listing, f)
	if err != nil {
		return fmt.Errorf("look at the side tables and the catalog: %w", err)
	}
	f.markMerged(found)
	now := time.Now()
	settled := f.arrivals.settling.Still(found, now)
	if err := m.date(ctx, f, settled); err != nil {
		return fmt.Errorf("read the times of new files: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	f.arrivals.next = now.Add(max(lookPause, min(lookShare*now.Sub(begin), lookPauseMax)))
	f.arrivals.all, f.arrivals.tables = found, tables
	f.arrivals.settled = settled
	f.arrivals.unhandled = true
	f.decided = decided{}
	f.arrivals.growingSince = cmp.Or(f.arrivals.growingSince, now)
	if len(settled) == len(found) {
		f.arrivals.growingSince = time.Time{}
	}
	f.countBacklog()
	return nil
}

// decided is the plan for one version of the follower and one look.
type decided struct {
	*chain.Plan
	version int
}

// plan says what becomes of the files as of the last look. The caller holds mu.
func (f *follower) plan() *chain.Plan {
	if f.decided.Plan == nil || f.decided.version != f.version {
		t := chain.Table{Settled: f.arrivals.settled, Present: f.arrivals.all, Periods: f.arrivals.dated != nil,
			Delay: f.delay(), Calm: time.Since(f.intake.lastFailure), Edited: f.record.Edited, Tables: f.arrivals.tables.settledDigest(),
			OnlyUpdates: !f.retrains(f.chain)}
		if f.run.once {
			t.Untold = f.run.firstLink
		}
		f.decided = decided{f.chain.Decide(t), f.version}
	}
	return f.decided.Plan
}

// delay is how long the job's records wait for their labels.
func (f *follower) delay() time.Duration {
	return time.Duration(cmp.Or(f.job.Spec.Data.LabelDelay, &job.LabelDelay{}).Days * float64(24*time.Hour))
}

// countBacklog notes how many files wait and how many are held back, for the metrics. While something is wrong, files that
// have a job but no published model wait, too. The caller holds mu.
func (f *follower) countBacklog() {
	f.backlog.waiting = len(f.plan().With(chain.Update, chain.Review))
	f.backlog.countHeldBack(f.plan().Decisions, time.Now())
	head := f.chain.Head()
	for _, link := range f.chain {
		unpublished := link.State == chain.Training || head != nil && link.Number == head.Number && link.Number != f.published
		if link.State == chain.Again || unpublished && (f.trouble != "" || f.backlog.queued != nil) {
			f.backlog.waiting += len(link.Files)
		}
	}
}

// countHeldBack counts the files that ask for a person, and those that began to within alarmTime and are still in no model.
func (b *backlog) countHeldBack(decisions []chain.Decision, now time.Time) {
	held := map[string]time.Time{}
	for _, d := range decisions {
		ignored := d.Action == chain.Nothing && d.State.In(chain.HeldBack, chain.Failed)
		for _, file := range d.Files {
			since := b.heldSince[file.Name]
			if d.Action == chain.Hold || ignored && now.Before(since.Add(alarmTime)) {
				held[file.Name] = cmp.Or(since, now)
			}
		}
	}
	b.heldBack, b.heldSince = len(held), held
}
