// Package live serves a page that shows jobs and their cluster while they train.
package live

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/fathom-train/fathom/cmd/internal/show/progress"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/report"
)

// eventsMax is how many routine events the page has, and how many failures.
const eventsMax = 100

// Board is what there is to show. It is a progress.Progress: whoever follows a job tells it what it
// hears. Its methods may be called by several goroutines.
type Board struct {
	now    func() time.Time
	events progress.Progress // puts the job's events into words

	// mu guards all below.
	mu       sync.Mutex
	revision uint64
	jobs     []*followed // in the order in which they were heard of
	// The failures are kept apart from the routine events, which would push them out.
	happened, failures []report.Event
	told               int            // events so far
	restarts           map[string]int // by process
	// earlier has the curves from before a run was resumed, by job.
	earlier map[string]report.Run
	presence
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
	// A page may have been loaded from another coordinator, or before a restart. Its revision must not pass for the current one.
	b := &Board{now: now, revision: rand.Uint64(), restarts: map[string]int{}}
	b.viewers = map[string]time.Time{}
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
	f := &followed{name: name, moments: b.earlier[name].Moments, fields: b.earlier[name].Fields}
	b.jobs = append(b.jobs, f)
	return f
}

// Restarted tells that a process died and was started again.
func (b *Board) Restarted(process string, times int) {
	b.mu.Lock()
	b.restarts[process] = times
	b.mu.Unlock()
	b.events.Restarted(process, times)
}

// Close implements progress.Progress.
func (b *Board) Close() {}

// Run is the result of a job, with how its training went.
func (b *Board) Run(r *report.Result) *report.Run {
	b.mu.Lock()
	defer b.mu.Unlock()
	r = new(*r)
	if len(b.restarts) > 0 { // whoever starts the processes also sees the coordinator's restarts
		r.Restarts = maps.Clone(b.restarts)
	}
	return new(b.job(r.Job).run(r))
}

func (f *followed) run(r *report.Result) report.Run {
	return report.Run{Result: r, Scores: report.StatusOf(f.status).Scores, Moments: f.moments, Fields: f.fields, Spec: f.status.GetSpec()}
}

// happen adds a routine event.
func (b *Board) happen(at time.Time, text string) {
	b.addEvent(&b.happened, report.Event{At: at, Text: text})
}

// fail adds an event about a failure, or about the recovery from one.
func (b *Board) fail(text string) {
	b.addEvent(&b.failures, report.Event{At: b.now(), Text: text, Failure: true})
}

func (b *Board) addEvent(list *[]report.Event, e report.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.told++
	e.Number = b.told
	*list = append((*list)[max(0, len(*list)+1-eventsMax):], e)
	b.change()
}

// change makes a new revision. mu is held.
func (b *Board) change() { b.revision++ }
