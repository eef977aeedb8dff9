// Package publish publishes models to a model store: those of a follower, of single jobs and of finished runs. It has nodes
// take the steps of package finish, and itself numbers the models, moves the store's pointer and deletes old ones.
package publish

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/coordinator/remote"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/gate"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// Publisher is the follower.Storage of one coordinator.
type Publisher struct {
	keep     int
	force    bool
	exporter finish.Exporter
	// dispatcher is nil until the coordinator leads.
	dispatcher atomic.Pointer[remote.Dispatcher]

	// mu guards the course of the job that was last seen training.
	mu       sync.Mutex
	observed int64 // when that job was created
	course   report.Run
	// abandoned are the working folders of dead writers that have been warned of. mu guards them too.
	abandoned []string
}

var _ follower.Storage = (*Publisher)(nil)

// New returns a publisher. Of the models of single jobs, the newest keep ones stay, or all with 0. force publishes
// such a model even if it fails the publishing gate, or has been overtaken.
func New(keep int, force bool) *Publisher {
	p := &Publisher{keep: keep, force: force}
	p.exporter.Verifier.Elsewhere = func(ctx context.Context, e *proto.RemoteTask) bool { return p.dispatcher.Load().Verify(ctx, e) }
	return p
}

// SetDispatcher implements follower.Storage.
func (p *Publisher) SetDispatcher(d *remote.Dispatcher) { p.dispatcher.Store(d) }

// add exports a model to its store, with the gate's statistics, unless it is there and intact.
func (p *Publisher) add(ctx context.Context, e *proto.RemoteTask) error {
	broken, err := p.exporter.Broken(ctx, e.GetModels(), e.GetName())
	if err != nil {
		return err
	}
	if broken {
		p.dispatcher.Load().Delegate(ctx, e)
	}
	// Only a follower verifies what a node has written, because its next models build on it.
	if err := p.exporter.Add(ctx, e, broken && !e.GetOnce()); err != nil {
		return err
	}
	if err := trained.KeepRemovals(ctx, e.GetModels(), e.GetName()); err != nil {
		return err
	}
	return gate.Copy(ctx, e.GetCheckpoint(), checkpoint.Join(e.GetModels(), e.GetName()))
}

// Observe implements follower.Storage.
func (p *Publisher) Observe(s *proto.JobStatus) { p.courseOf(s) }

func (p *Publisher) courseOf(s *proto.JobStatus) report.Run {
	p.mu.Lock()
	defer p.mu.Unlock()
	if created := s.GetCreatedUnixNano(); p.observed != created {
		p.observed, p.course = created, report.Run{}
	}
	p.course.Moments, p.course.Fields = report.AddMoment(p.course.Moments, s, time.Now()), report.AddFieldNorms(p.course.Fields, s)
	return p.course
}

// Report implements follower.Storage. The coordinator never explains a model itself, because that reads the data.
func (p *Publisher) Report(ctx context.Context, e *proto.RemoteTask) error {
	at, s := checkpoint.Join(e.GetModels(), e.GetName()), e.GetJob()
	if _, err := checkpoint.Modified(ctx, at, report.PageFile); !errors.Is(err, fs.ErrNotExist) {
		return err // the page is written last
	}
	m, err := finish.New(s, "")
	if err != nil {
		return err
	}
	if m.Explainable() { // the warning is stored only if the node has left no result
		m.Unexplained(p.dispatcher.Load().Explain(ctx, e))
	}
	run := p.courseOf(s)
	run.Scores, run.Spec = report.StatusOf(s).Scores, s.GetSpec()
	run.Result, err = report.Read(ctx, checkpoint.Join(at, report.ResultFile))
	if errors.Is(err, fs.ErrNotExist) || err == nil && run.Result.Artifact == nil { // the latter has only claimed the number
		run.Result, err = m.Result, m.StoreResult(ctx, at)
	}
	if err != nil {
		return err
	}
	page := report.Page{Title: s.GetJob(), Runs: []*report.Run{&run}}
	return trained.WriteFile(ctx, at, report.PageFile, page.Write)
}

// Findings implements follower.Storage.
func (*Publisher) Findings(ctx context.Context, model string) ([]byte, error) {
	r, err := gate.ResultOf(ctx, model) // a job may be repeated whose model has been deleted
	if err != nil {
		return nil, err
	}
	if err := warnIfSuperseded(ctx, model, r); err != nil {
		return nil, err
	}
	return r.Findings()
}

// warnIfSuperseded adds a warning to the result of a published model that is not its store's current one.
func warnIfSuperseded(ctx context.Context, model string, r *report.Result) error {
	models, name := checkpoint.Split(model, 1)
	if staged, err := artifact.Staged(ctx, models, name); staged || err != nil {
		return err // it was published under a label
	}
	current, err := artifact.Newest(ctx, models)
	if err == nil && current != name {
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s as model %s, and the later model %s stays current: "+
			"to go back, use fathom store back or --force-publish", report.Superseded, name, current))
	}
	return err
}
