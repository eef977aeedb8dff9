package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/budget"
	"github.com/fathom-train/fathom/worker/trained"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

// withModel opens the artifact or checkpoint at a location. do gets nil for "".
func (c Candidate) withModel(ctx context.Context, location string, do func(*probe.Model) error) error {
	if location == "" {
		return do(nil)
	}
	with := func(a *artifact.Artifact) error {
		j, err := trained.JobOf(a)
		if err != nil {
			return fault.Input(err)
		}
		m, err := probe.Open(a, j)
		if err != nil {
			return err
		}
		return do(m)
	}
	switch source, err := trained.SourceAt(ctx, location); {
	case errors.As(err, new(*bucket.Error)) || bucket.Passing(err, false) || ctx.Err() != nil:
		return cmp.Or(err, ctx.Err())
	case err != nil: // it is gone or damaged
		return fault.Input(fmt.Errorf("%s: %w", Name(location), err))
	case source.Artifact:
		return probe.With(ctx, location, do)
	}
	if c.Open != nil {
		a, err := c.Open(ctx, location)
		if err != nil {
			return err
		}
		if a != nil {
			return with(a)
		}
	}
	return trained.WithExport(ctx, location, with)
}

// withServed calls do with a model as servers get it. full is the model at a location, which is exported if it is a checkpoint with a
// serving budget. That takes little time, because the job's search has left its results there.
func (e *examination) withServed(ctx context.Context, full *probe.Model, location string, do func(*probe.Model) error) error {
	if !full.Job.Spec.Budget.Serves() {
		return do(full)
	}
	if source, err := trained.SourceAt(ctx, location); err != nil {
		return err
	} else if source.Artifact {
		return do(full)
	}
	return trained.InScratch(func(dir string) error {
		var found *frontier.Frontier
		_, err := budget.Export(ctx, location, dir, budget.Options{Root: e.Job.Spec.Data.Root, Found: func(f *frontier.Frontier) { found = f }})
		if err == nil && full == e.trained && e.Result.Frontier == nil { // the workers have not finished the search
			err = e.Result.SetFrontier(found)
		}
		if err != nil {
			return err
		}
		return probe.With(ctx, dir, do)
	})
}

// heldOutSplit returns the split on which models are compared, or "" if the data hold out no records.
func heldOutSplit(d job.Data) string {
	switch {
	case d.Has("test"):
		return "test"
	case d.Has("valid"):
		return "valid"
	}
	return ""
}

// measureHeldOut notes what a model from scratch surely reaches for each task and class. The next file has no other reference.
func (e *examination) measureHeldOut(ctx context.Context) error {
	d := e.Job.Spec.Data
	if len(d.Tasks) == 0 || e.retrieval || heldOutSplit(d) == "" {
		return nil
	}
	sample, err := e.readSample(ctx, d, heldOutSplit(d))
	if isInput(err) {
		e.note("the held-out records are no reference for the next day: %v", err)
		return nil
	} else if err != nil {
		return err
	}
	return e.withUnseeing(ctx, heldOutSplit(d), e.trained, func(m *probe.Model) error {
		s, err := e.score(ctx, m, sample)
		if err == nil {
			e.history.heldOut = s.lowerBounds()
		}
		return err
	})
}
