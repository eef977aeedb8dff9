package cli

import (
	"context"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/trained"
)

// modelHelp describes a flag that names a model.
const modelHelp = "path or URL of an artifact, a model store, or the working directory of a run or tuning"

// openSingle opens a model for a command that cannot use an ensemble.
func (a *app) openSingle(ctx context.Context, location string) (*artifact.Artifact, *job.Job, error) {
	r, err := trained.Resolve(ctx, location)
	if err != nil {
		return nil, nil, err
	}
	if r.Single != r.Model {
		a.warn("this needs a single model, so it uses the tuning's best trial and not its ensemble")
	}
	return trained.OpenSingle(ctx, r.Single)
}
