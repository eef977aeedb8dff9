package publish

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// Newest implements follower.Storage.
func (*Publisher) Newest(ctx context.Context, location string) (string, error) {
	w, err := trained.ResolveWarmStart(ctx, location)
	if w.Home == "" && (err != nil || w.Artifact == location) {
		return "", nil // what is wrong shows when the coordinator reads it
	}
	return cmp.Or(w.Checkpoint, w.Artifact), err
}

// PublishJob implements follower.Storage.
func (p *Publisher) PublishJob(ctx context.Context, models string, s *proto.JobStatus, from string, o follower.PublishOptions) (string, error) {
	line := artifact.LineAt(models)
	models = line.Store
	m, err := finish.New(s, "")
	if err != nil {
		return "", err
	}
	next, err := newSuccessor(ctx, models, m, time.Unix(0, s.GetCreatedUnixNano()))
	if err != nil {
		return "", err
	}
	next.label, next.keep, next.force = line.Label, cmp.Or(o.Keep, p.keep), o.Force || p.force
	judge := func() (*report.Verdict, error) {
		return p.judge(ctx, &proto.RemoteTask{Kind: proto.RemoteTask_KIND_JUDGE_MODEL, Checkpoint: from, Models: models, Job: s, Once: true})
	}
	return p.publish(ctx, m, next, judge, func(name string) error {
		if err := addJobFile(ctx, models, name, o.JobFile); err != nil {
			return err
		}
		if err := p.add(ctx, &proto.RemoteTask{Kind: proto.RemoteTask_KIND_ADD_MODEL, Checkpoint: from, Models: models, Name: name, Once: true}); err != nil {
			return err
		}
		return p.Report(ctx, &proto.RemoteTask{Kind: proto.RemoteTask_KIND_EXPLAIN_MODEL, Checkpoint: from, Models: models, Name: name, Job: s, Once: true})
	})
}

// publish takes a model that was trained once through the gate into its store, and returns its location. judge runs the gate,
// and add writes the model's folder.
func (p *Publisher) publish(ctx context.Context, m *finish.Model, next *successor, judge func() (*report.Verdict, error), add func(name string) error) (string, error) {
	// This spares the export of a model that comes too late. What counts is the same check when the pointer moves.
	if current, err := next.current(ctx); err == nil && !next.force {
		if was, err := next.check(ctx, current); err != nil {
			return "", next.discard(ctx, err)
		} else if was != "" {
			return next.record(ctx)
		}
	}
	if err := p.admit(ctx, m, next, judge); err != nil {
		return "", err
	}
	if err := next.takeName(ctx, m.Result); err != nil {
		return "", err
	}
	if err := add(next.name); err != nil {
		return "", err
	}
	if err := artifact.MoveNewest(ctx, next.models, func(current string) (string, error) {
		if !next.force {
			if was, err := next.check(ctx, current); err != nil || was != "" {
				return current, err
			}
		}
		if next.label != "" && current != "" {
			return current, nil
		}
		return next.name, nil
	}); err != nil {
		return "", next.discard(ctx, err)
	}
	location, err := next.record(ctx)
	if err != nil {
		return "", err
	}
	if err := p.prune(ctx, next.models, next.keep); err != nil { // who may not delete still publishes
		slog.Warn("old models are not deleted", "place", next.models, "error", err)
	}
	return location, nil
}

// admit has the publishing gate judge a model, and returns a follower.HeldBack if the model must stay out of its store.
func (p *Publisher) admit(ctx context.Context, m *finish.Model, next *successor, judge func() (*report.Verdict, error)) error {
	var v *report.Verdict
	var failure error
	if m.Job.Gated() {
		v, failure = judge()
	}
	current, err := next.current(ctx)
	if err != nil && !next.force {
		return err
	}
	if err := m.SetVerdict(ctx, v, failure, current != "" || m.Job.Spec.From != nil); err != nil && !next.force {
		return err
	}
	if m.Result.Gate.Failed() && !next.force {
		return follower.HeldBack(m.Result.Gate.Reasons())
	}
	m.Result.Gate.Accept()
	if why := unjudged(m.Job, failure); why != "" && current != "" {
		m.Result.Warnings = append(m.Result.Warnings, report.Unjudged+", because "+why)
	}
	return nil
}

// unjudged returns why the gate has not compared a job's model with the current one, given its error. It is empty if it has.
func unjudged(j *job.Job, failure error) string {
	switch {
	case j.Spec.Data.Format == job.FormatSynthetic:
		return "the data are generated"
	case !j.Gated():
		return "spec.gate.enabled is false"
	case failure != nil:
		return "it has failed, and --force-publish overrules it: " + failure.Error()
	}
	return ""
}

// PublishRun is PublishJob for the model of a finished run, whose cluster is gone. With a label, the model gets that and does not
// become the current one. A model that another job has published after began holds it back; a zero began stands for now.
func (p *Publisher) PublishRun(ctx context.Context, models, label string, m *finish.Model, began time.Time) (location string, err error) {
	if err := follower.CheckModels(ctx, artifact.Line{Store: models, Label: label}.Location()); err != nil {
		return "", err
	}
	next, err := newSuccessor(ctx, models, m, began)
	if err != nil {
		return "", err
	}
	next.label, next.keep, next.force = label, p.keep, p.force
	if current, err := next.current(ctx); err == nil && current != "" && began.IsZero() { // this machine's clock is not the store's
		if next.began, err = artifact.PublishedAt(ctx, checkpoint.Join(models, current)); err != nil {
			next.began = time.Now() // the model is damaged
		}
	}
	err = trained.InScratch(func(notes string) error {
		if err := os.Mkdir(notes, 0o700); err != nil {
			return err
		}
		judge := func() (*report.Verdict, error) { return p.exporter.JudgeFor(ctx, m, models, notes) }
		location, err = p.publish(ctx, m, next, judge, func(name string) error {
			if err := m.AddRun(ctx, models, name, notes); err != nil {
				return err
			}
			return trained.KeepRemovals(ctx, models, name)
		})
		return err
	})
	if err != nil || label != "" {
		return location, err
	}
	return location, warnIfSuperseded(ctx, location, m.Result)
}
