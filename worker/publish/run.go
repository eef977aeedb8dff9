package publish

import (
	"context"
	"os"
	"time"

	"github.com/fathom-train/fathom/coordinator/follower"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/finish"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// PublishRun is PublishJob for the model of a finished run, whose cluster is gone. With a label, the model gets that and does not
// become the current one. A model that another job has published after began holds it back; a zero began stands for now.
func (p *Publisher) PublishRun(ctx context.Context, models, label string, m *finish.Model, began time.Time) (location string, err error) {
	if err := follower.CheckModels(ctx, models); err != nil {
		return "", err
	}
	next, err := newSuccessor(ctx, models, m, began)
	if err != nil {
		return "", err
	}
	next.label = label
	if current, err := next.current(ctx); err == nil && current != "" && began.IsZero() { // this machine's clock is not the store's
		if next.began, err = artifact.PublishedAt(ctx, checkpoint.Join(models, current)); err != nil {
			next.began = time.Now() // the model is damaged
		}
	}
	err = trained.InScratch(func(notes string) error {
		if err := os.Mkdir(notes, 0o700); err != nil {
			return err
		}
		judge := func() (*report.Verdict, error) { return p.exporter.JudgeRun(ctx, m, models, notes) }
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
