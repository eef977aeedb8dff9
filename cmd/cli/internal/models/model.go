package models

import (
	"context"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/trained"
)

// openSingle opens a model for a command that cannot use an ensemble.
func openSingle(ctx context.Context, a *app.App, location string) (*artifact.Artifact, *job.Job, error) {
	r, err := trained.Resolve(ctx, location)
	if err != nil {
		return nil, nil, err
	}
	if r.Single != r.Model {
		a.Warn("this needs a single model, so it uses the tuning's best trial and not its ensemble")
	}
	return trained.OpenSingle(ctx, r.Single)
}
