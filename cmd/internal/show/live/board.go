// Package live serves a page that shows jobs and their cluster while they train.
package live

import (
	"slices"
	"sync"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/report"
)

// eventsMax is how many events the page has.
const eventsMax = 100

// Board is what there is to show. It is a progress.Progress: whoever follows a job tells it what it
// hears. Its methods may be called by several goroutines.
type Board struct {
	now    func() time.Time
	events progress.Progress // puts the job's events into words

	// mu guards all below.
	mu       sync.Mutex
	revision uint64
	changed  chan struct{} // closed with the next revision
	jobs     []*followed   // in the order in which they were heard of
	happened []report.Event
	told     int // events so far
	cluster  cluster
	trials   *report.Trials
	follower *proto.Follower // nil: the cluster has none
}

// followed is a job, and how its training went.
type followed struct {
	name    string
	status  *proto.JobStatus
	moments []report.Moment
	fields  []report.FieldNorms
}

// NewBoard returns a board on which nothing is told yet.
func NewBoard(now func() time.Time) *Board {
	b := &Board{now: now, changed: make(chan struct{})}
	b.events = progress.NewTeller(now, b.happen)
	return b
}

// Status reports how a job is.
func (b *Board) Status(s *proto.JobStatus) {
	b.mu.Lock()
	f, now := b.job(s.GetJob()), b.now()
	f.status, f.moments, f.fields = s, report.AddMoment(f.moments, s, now), report.AddFieldNorms(f.fields, s)
	pause := b.cluster.pause(s, now)
	b.change()
	b.mu.Unlock()
	if pause != "" {
		b.happen(now, pause)
	}
	b.events.Status(s)
}

// Trials shows the table of a tuning, which must not be changed afterwards.
func (b *Board) Trials(t *report.Trials) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.trials = t
	b.change()
}

// linkedTrials returns the table of trials with links to the jobs that the board has heard of. mu is held.
func (b *Board) linkedTrials() *report.Trials {
	if b.trials == nil {
		return nil
	}
	t := &report.Trials{Heads: b.trials.Heads, Rows: slices.Clone(b.trials.Rows)}
	for i, row := range t.Rows {
		if slices.ContainsFunc(b.jobs, func(f *followed) bool { return f.name == row.Job }) {
			t.Rows[i].Link = jobLink(row.Job)
		}
	}
	return t
}

// list adds a job of which only the phase is told.
func (b *Board) list(s *proto.JobStatus) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if f := b.job(s.GetJob()); f.status.GetPhase() != s.GetPhase() {
		f.status = s
		b.change()
	}
}

// job is what is told of a job, which may be nothing yet. mu is held.
func (b *Board) job(name string) *followed {
	for _, f := range b.jobs {
		if f.name == name {
			return f
		}
	}
	f := &followed{name: name}
	b.jobs = append(b.jobs, f)
	return f
}

// Restarted tells that a process died and was started again.
func (b *Board) Restarted(process string, times int) { b.events.Restarted(process, times) }

// Close implements progress.Progress.
func (b *Board) Close() {}

// Run is the result of a job, with how its training went.
func (b *Board) Run(r *report.Result) *report.Run {
	b.mu.Lock()
	defer b.mu.Unlock()
	f := b.job(r.Job)
	return &report.Run{Result: r, Scores: report.StatusOf(f.status).Scores, Moments: f.moments, Fields: f.fields, Spec: f.status.GetSpec()}
}

// happen adds an event.
func (b *Board) happen(at time.Time, text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.happened) == eventsMax {
		b.happened = slices.Delete(b.happened, 0, 1)
	}
	b.told++
	b.happened = append(b.happened, report.Event{Number: b.told, At: at, Text: text})
	b.change()
}

// change makes a new revision. mu is held.
func (b *Board) change() {
	b.revision++
	close(b.changed)
	b.changed = make(chan struct{})
}

// after returns a channel that is closed once there is another revision than the given one, which may be that of another
// coordinator's board: one that has restarted, or that an Ingress chose before.
func (b *Board) after(revision uint64) <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.revision != revision {
		there := make(chan struct{})
		close(there)
		return there
	}
	return b.changed
}
