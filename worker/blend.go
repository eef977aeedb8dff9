package worker

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/worker/internal/recommend/blend"
	"github.com/fathom-train/fathom/worker/trainer"
)

// fitBlend delivers a report.Recommender.
func (s *assignment) fitBlend(ctx context.Context, t *trainer.Trainer, j *job.Job) error {
	trial, err := blend.NewTrial(ctx, j, s.data.events.Location)
	if err != nil {
		return err
	}
	found, err := trial.Fit(ctx, t.TowersAt(ctx, s.order.GetVersion()))
	if errors.Is(err, client.ErrVersionGone) {
		return nil // another worker was faster
	} else if err != nil {
		return err
	}
	text, err := json.Marshal(found)
	if err != nil {
		return err
	}
	return s.deliver(ctx, 0, &proto.EvaluationBlock{Scores: text})
}
