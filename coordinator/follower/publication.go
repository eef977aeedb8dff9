package follower

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/coordinator/internal/stored"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// checkpointsFolder is where a place of models has the checkpoints of jobs that name no other folder.
const checkpointsFolder = "checkpoints"

// Publication publishes the model of a single job.
type Publication struct {
	Cluster Cluster
	Storage Storage
	Log     *slog.Logger
	// Job is the job's name, and Models the location of a line of a model store. Without one nothing is published.
	Job, Models string
	Options     PublishOptions
	// Number is that of a job that was submitted with a store. With 0, it is the newest job of the name: the one that the coordinator was started with.
	Number uint64
	// Written is what the function of that name returns for the job.
	Written string
	// Term is that of the leadership.
	Term uint64
	// Outage says that the last attempt has found the store away.
	Outage atomic.Bool

	// begun is the number of the job that ModelStore.Begin was last told of. Only Run uses it.
	begun uint64
	// over says that nothing is left to do for the job with the Number, for as long as it does not run again.
	over bool

	mu      sync.Mutex
	trouble trouble
	// heldBack is why the gate has stopped the model of the job with the number held. The Storage keeps its verdict,
	// and is asked again by the next leader, which may have been started to overrule it.
	heldBack []string
	held     uint64
}

// Prepare lets a job end with a checkpoint to publish, and refuses a place that cannot take the
// model before any time is spent on training.
func (p *Publication) Prepare(ctx context.Context, j *job.Job) error {
	models := p.Models
	if models == "" {
		return nil
	}
	j.Spec.Checkpoint.Dir = cmp.Or(j.Spec.Checkpoint.Dir, p.checkpointDir())
	j.Spec.Checkpoint.AtEnd = true
	if err := CheckModels(ctx, models); err != nil {
		return err
	}
	warnOfConditions(ctx, artifact.LineAt(models).Store, p.Log)
	return nil
}

// checkpointDir is where the store has the checkpoints of single jobs.
func (p *Publication) checkpointDir() string {
	return checkpoint.Join(artifact.LineAt(p.Models).Store, checkpointsFolder)
}

// warnOfConditions tells of a store that is safe for only one publisher.
func warnOfConditions(ctx context.Context, models string, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
	defer cancel()
	err := checkpoint.With(ctx, models, func(b checkpoint.Bucket) error {
		ignores, err := checkpoint.IgnoresConditions(ctx, b)
		if ignores {
			log.Warn("the store ignores the conditions of writes, so only one job may publish to it at a time", "store", models)
		}
		return err
	})
	if err != nil {
		log.Warn("it is not known whether the store obeys the conditions of writes", "store", models, "error", err)
	}
}

// CheckModels fails unless a single job can publish to the line at a location.
func CheckModels(ctx context.Context, location string) error {
	line := artifact.LineAt(location)
	models := line.Store
	if err := stored.CheckLocation(models); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
	defer cancel()
	err := checkpoint.With(ctx, models, func(b checkpoint.Bucket) error {
		if _, err := checkpoint.ReadSource(ctx, b); err == nil { // readers would take it, and not the newest
			return fmt.Errorf("%s is itself a model: publish to a folder that is empty or has numbered models", models)
		}
		if err := checkPointer(ctx, b, models); err != nil {
			return err
		}
		if err := checkpoint.Try(ctx, b); err != nil {
			return fmt.Errorf("the place of the models cannot be written to: %w", err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return checkUnowned(ctx, line)
}

// checkUnowned refuses a line whose model a follower's next one would replace.
func checkUnowned(ctx context.Context, line artifact.Line) error {
	champion, _, err := artifact.Champion(ctx, line.Store)
	if err != nil {
		return err
	}
	owners := []artifact.Line{line}
	if line.Label != "" && line == champion { // the main line has this label now
		owners = append(owners, artifact.Line{Store: line.Store})
	}
	for _, owner := range owners {
		list, err := readList(ctx, owner.Location())
		switch {
		case err != nil:
			return err
		case list == nil:
		case line.Label == "":
			return fmt.Errorf("%s has the models of job %s, which follows files: add --follow to continue that, "+
				"or publish this model beside them under a label, such as canary", line.Store, list.Job)
		default:
			return fmt.Errorf("in %s, the label %s belongs to job %s, which follows files: choose another label", line.Store, line.Label, list.Job)
		}
	}
	return nil
}

// checkPointer refuses a folder without models in which somebody's file has the name of the pointer, which would replace it.
func checkPointer(ctx context.Context, b checkpoint.Bucket, models string) error {
	file, err := b.Open(ctx, artifact.NewestName)
	if err != nil {
		return nil // there is none, or the next step meets the fault
	}
	defer file.Close() // read only
	text, err := io.ReadAll(io.LimitReader(file, 64))
	if err != nil || len(bytes.Trim(text, "0123456789\n")) == 0 { // a link to a model cannot be read as a file
		return nil
	}
	names, err := b.List(ctx, "")
	if err != nil || slices.ContainsFunc(names, func(name string) bool { return path.Base(name) == artifact.ManifestName }) {
		return err
	}
	return fmt.Errorf("%s has a file %s that names no model, and publishing would replace it: publish to another folder", models, artifact.NewestName)
}

// Run publishes the model of the job once it is done.
func (p *Publication) Run(ctx context.Context) {
	for !p.over {
		err := p.publishIfDone(ctx)
		if errors.Is(err, ErrDeposed) || ctx.Err() != nil {
			return // the leadership ends
		}
		p.Outage.Store(bucket.Passing(err, false))
		p.mu.Lock()
		if p.trouble.isNew(err) {
			p.Log.Error("the model cannot be published", "job", p.Job, "error", err)
		}
		p.mu.Unlock()
		pauseAfter(ctx, err)
	}
}

// publishIfDone makes one attempt. Success is stored, so that no later leader moves the pointer back to this model.
func (p *Publication) publishIfDone(ctx context.Context) error {
	models := p.Models
	e, s, err := p.due(ctx)
	if err != nil {
		return err
	}
	if s == nil {
		return p.begin(ctx, e)
	}
	if err := CheckModels(ctx, models); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	from := e.Checkpoint
	if from == "" { // it was trained before anybody asked for it to be published
		if from, err = p.Cluster.Checkpoint(ctx, e.Number, p.checkpointDir()); errors.Is(err, ErrNotHeld) {
			return fmt.Errorf("the job has made no checkpoint of its model, and %w; unless that changes, train it again under another name", err)
		} else if err != nil {
			return err
		}
		if e, s, err = p.due(ctx); err != nil || s == nil {
			return err
		}
	}
	ctx = context.WithValue(ctx, clusterKey{}, p.Cluster)
	model, err := p.Storage.PublishJob(context.WithValue(ctx, identityKey{}, p.identity(e)), models, s, from, p.Options)
	if reasons, held := errors.AsType[HeldBack](err); held {
		p.Log.Error("the model is not published", "job", p.Job, "error", err)
		if p.Number > 0 {
			return p.Cluster.Commit(ctx, func(jobs Jobs) (*Write, error) {
				return jobs.Published(e.Number, &proto.Publication{Models: models, HeldBack: reasons}), nil
			})
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.heldBack, p.held, p.trouble = reasons, e.Number, ""
		return nil
	}
	if err != nil {
		return err
	}
	published := &proto.Publication{Models: models, Model: model}
	if found, err := p.Storage.Findings(ctx, model); err == nil && len(found) <= findingsMax {
		published.Findings = found
	} else {
		p.Log.Warn("the job's status lacks the findings of its published report", "bytes", len(found), "error", err)
	}
	return p.Cluster.Commit(ctx, func(jobs Jobs) (*Write, error) {
		if now := p.job(jobs); now == nil || now.Number != e.Number {
			return nil, nil // it was submitted again meanwhile
		}
		w := jobs.Published(e.Number, published)
		return w.and(&Write{Apply: func() {
			p.Log.Info("the model is published", "job", p.Job, "hash", s.GetModelHash(), "at", model)
		}}), nil
	})
}

type clusterKey struct{}

// Needed is for a Storage, with the context that it was given. It reports whether a waiting job continues from the model of
// a name, or from its checkpoint.
func Needed(ctx context.Context, name, location string) (is bool, err error) {
	if c, ok := ctx.Value(clusterKey{}).(Cluster); ok {
		err = c.Commit(ctx, func(jobs Jobs) (*Write, error) {
			is = needed(jobs, name, location)
			return nil, nil
		})
	}
	return is, err
}

func (p *Publication) job(jobs Jobs) *Job {
	if p.Number > 0 {
		return jobs.Numbered(p.Number)
	}
	return jobs.Named(p.Job)
}

// due returns the job and its status if its model is to be published now.
func (p *Publication) due(ctx context.Context) (e *Job, s *proto.JobStatus, err error) {
	err = p.Cluster.Commit(ctx, func(jobs Jobs) (_ *Write, err error) {
		if e = p.job(jobs); e != nil && e.GetPhase() == proto.Phase_PHASE_DONE && e.GetPublication().GetModels() != p.Models && p.held != e.Number {
			s, err = jobs.Status(e.Number)
		} else {
			p.over = p.Number > 0 && (!e.underWay() || e.GetPhase() == proto.Phase_PHASE_PENDING)
			err = observe(p.Storage, jobs, e)
		}
		return nil, err
	})
	return e, s, err
}

// Of is how far the publishing of a job is, given its stored status.
func (p *Publication) Of(number uint64, s *proto.JobStatus) *proto.Publication {
	if p.Models == "" || p.Job != s.GetJob() || s.GetPublication().GetModels() == p.Models {
		return s.GetPublication()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	told := &proto.Publication{Models: p.Models, Error: string(p.trouble), Term: p.Term, Outage: p.Outage.Load()}
	if p.held == number {
		told.HeldBack = p.heldBack
	}
	return told
}
