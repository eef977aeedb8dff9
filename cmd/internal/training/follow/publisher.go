package follow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"strings"

	"github.com/fathom-train/fathom/cmd/internal/inference/artifact"
	"github.com/fathom-train/fathom/cmd/internal/reporting/report"
	"github.com/fathom-train/fathom/cmd/internal/training/checkpoints"
	"github.com/fathom-train/fathom/cmd/internal/training/gate"
	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
)

// Publisher lets a coordinator publish the model of a single job, to a place like that of a follower.
type Publisher struct {
	// Keep is how many of the newest models stay; 0: all.
	Keep int
	// Force publishes a model even if it fails the publishing gate.
	Force bool
	// Course adds to a result how the training went, for the report.
	Course func(s *proto.JobStatus, r *report.Result) *report.Run
}

var _ coordinator.Publisher = Publisher{}

// Newest implements coordinator.Publisher.
func (Publisher) Newest(ctx context.Context, location string) (string, error) {
	return artifact.Newest(ctx, location)
}

// PublishJob implements coordinator.Publisher.
func (p Publisher) PublishJob(ctx context.Context, models string, s *proto.JobStatus, from string) (string, error) {
	result, err := report.New(s)
	if err != nil {
		return "", err
	}
	c, err := gate.CandidateOf(s, "")
	if err != nil {
		return "", err
	}
	if start := c.Job.Spec.From; start != nil && !p.Force {
		if err := notWithdrawn(ctx, models, start.StateHash); err != nil {
			return "", err
		}
	}
	if c.Checkpoint = from; c.Job.Gated() {
		coordinator.Delegate(ctx, &proto.Errand{Checkpoint: from, Models: models, Job: s, Once: true})
	}
	switch result.Gate, err = judge(ctx, c, models, true); {
	case err != nil && (p.Force || c.Job.Spec.From == nil):
		slog.Warn("the model is published without the gate's statistics", "error", err)
	case err != nil:
		return "", err
	case result.Gate != nil && !result.Gate.Passed && !p.Force:
		return "", coordinator.HeldBack(result.Gate.Reasons())
	}
	// The number is chosen late and taken at once, by the result, because other jobs may publish here, too.
	name, err := nameFor(ctx, models, result)
	if err != nil {
		return "", err
	}
	if err := p.addWithResult(ctx, models, name, from, s, result); err != nil {
		return "", err
	}
	if err := gate.Copy(ctx, from, checkpoint.Join(models, name)); err != nil {
		return "", err
	}
	if err := export.SetNewest(ctx, models, name); err != nil {
		return "", err
	}
	if err := p.prune(ctx, models); err != nil { // who may not delete still publishes
		slog.Warn("old models are not deleted", "place", models, "error", err)
	}
	return checkpoint.Join(models, name), nil
}

// addWithResult exports a model to the folder of a name, and adds its result and its report.
func (p Publisher) addWithResult(ctx context.Context, models, name, from string, s *proto.JobStatus, result *report.Result) error {
	to := checkpoint.Join(models, name)
	write := func(file string, text func(io.Writer) error) error {
		return checkpoints.WithBucket(ctx, to, func(b checkpoint.Bucket) error { return b.Create(ctx, file, text) })
	}
	writeResult := func() error {
		return write(report.ResultFile, func(w io.Writer) error { return report.Write(w, result) })
	}
	if there, err := report.Read(ctx, checkpoint.Join(to, report.ResultFile)); errors.Is(err, fs.ErrNotExist) {
		err = writeResult()
		if err != nil {
			return err
		}
	} else if err != nil {
		return err
	} else if hash, err := hashAt(ctx, to); err != nil || there.Artifact != nil && hash == result.ModelHash {
		return err // it is complete
	}
	coordinator.Delegate(ctx, &proto.Errand{Checkpoint: from, Models: models, Name: name, Once: true})
	if err := add(ctx, models, name, from, "", true); err != nil {
		return err
	}
	m, err := export.ManifestAt(ctx, to)
	if err != nil {
		return err
	}
	if err := result.AddArtifact(to, m); err != nil {
		return err
	}
	page := report.Page{Title: result.Job, Runs: []*report.Run{p.Course(s, result)}}
	if err := write(report.PageFile, page.Write); err != nil {
		return err
	}
	return writeResult()
}

// nameFor is the name that a model gets at a place: the next one, or the last one if that is of the same model.
func nameFor(ctx context.Context, models string, r *report.Result) (string, error) {
	last, err := Surroundings{}.Last(ctx, models)
	if err != nil {
		return "", err
	}
	there, err := report.Read(ctx, checkpoint.Join(models, modelName(last)+"/"+report.ResultFile))
	switch {
	case err == nil && there.Job == r.Job && there.ModelHash == r.ModelHash:
		return modelName(last), nil
	case err == nil || errors.Is(err, fs.ErrNotExist):
		return modelName(last + 1), nil
	}
	return "", err
}

// prune deletes the old models that jobs have published, with the checkpoints that they have in the store.
func (p Publisher) prune(ctx context.Context, models string) error {
	if p.Keep == 0 {
		return nil
	}
	old, err := unkept(ctx, models, p.Keep)
	if err != nil {
		return err
	}
	for _, name := range old {
		r, err := report.Read(ctx, checkpoint.Join(models, name+"/"+report.ResultFile))
		if errors.Is(err, fs.ErrNotExist) {
			continue // somebody else has put it there
		}
		if err != nil {
			return err
		}
		err = checkpoints.WithBucket(ctx, models, func(b checkpoint.Bucket) error {
			if c := r.Checkpoints; c != nil && c.Newest != nil {
				_, below := checkpoint.Split(c.Newest.Location, 2)
				run, _, _ := strings.Cut(below, "/")
				if err := checkpoint.Delete(ctx, b, artifact.CheckpointsDir+"/"+run); err != nil {
					return err
				}
			}
			return checkpoint.Delete(ctx, b, name)
		})
		if err != nil {
			return fmt.Errorf("model %s: %w", name, err)
		}
	}
	return nil
}
