package follow

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"strings"
	"time"

	"github.com/fathom-train/fathom/coordinator"
	"github.com/fathom-train/fathom/coordinator/report"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/analysis/gate"
	"github.com/fathom-train/fathom/worker/artifact"
)

// Publisher lets a coordinator publish the model of a single job, to a place like that of a follower.
type Publisher struct {
	// Keep is how many of the newest models stay; 0: all.
	Keep int
	// Force publishes a model even if it fails the publishing gate, or has been overtaken.
	Force bool
	// Course adds to a result how the training went, for the report.
	Course func(s *proto.JobStatus, r *report.Result) *report.Run
}

var _ coordinator.Publisher = Publisher{}

// Newest implements coordinator.Publisher.
func (Publisher) Newest(ctx context.Context, location string) (string, error) {
	w, err := artifact.ResolveWarmStart(ctx, location)
	if w.Home == "" && (err != nil || w.Artifact == location) {
		return "", nil // what is wrong shows when the coordinator reads it
	}
	return cmp.Or(w.Checkpoint, w.Artifact), err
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
	next := successor{hash: result.ModelHash, began: time.Unix(0, s.GetCreatedUnixNano())}
	if start := c.Job.Spec.From; start != nil {
		next.from = start.StateHash
	}
	// This spares the export of a model that comes too late. What counts is the same check when the pointer moves.
	if current, err := (&export.Pointer{Store: models, Label: export.NewestName}).Model(ctx); err == nil && !p.Force {
		if was, err := next.check(ctx, models, current); err != nil {
			return "", cmp.Or(next.discard(ctx, models, err), err)
		} else if was != "" {
			return checkpoint.Join(models, was), nil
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
	name, err := claim(ctx, models, result, p.Force)
	if err != nil {
		return "", err
	}
	if err := p.addWithResult(ctx, models, name, from, s, result); err != nil {
		return "", err
	}
	if err := gate.Copy(ctx, from, checkpoint.Join(models, name)); err != nil {
		return "", err
	}
	if err := export.MoveNewest(ctx, models, func(current string) (string, error) {
		if p.Force {
			return name, nil
		}
		if was, err := next.check(ctx, models, current); err != nil || was != "" {
			return current, err
		}
		return name, nil
	}); err != nil {
		return "", cmp.Or(next.discard(ctx, models, err), err)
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
		return artifact.WithBucket(ctx, to, func(b checkpoint.Bucket) error { return b.Create(ctx, file, text) })
	}
	if there, err := report.Read(ctx, checkpoint.Join(to, report.ResultFile)); err != nil {
		return err
	} else if hash, err := hashAt(ctx, to); err != nil || there.Artifact != nil && hash == result.ModelHash {
		return err // it is complete
	}
	coordinator.Delegate(ctx, &proto.Errand{Checkpoint: from, Models: models, Name: name, Once: true})
	if err := add(ctx, models, name, from, adding{once: true}); err != nil {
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
	return write(report.ResultFile, func(w io.Writer) error { return report.Write(w, result) })
}

// claim takes the next number of a store by writing a result there, because other jobs may publish at the same time.
func claim(ctx context.Context, models string, r *report.Result, force bool) (name string, err error) {
	var text bytes.Buffer
	if err := report.Write(&text, r); err != nil {
		return "", err
	}
	for taken := true; taken && err == nil; { // each further turn follows another job's success
		if name, err = nameFor(ctx, models, r, force); err != nil {
			break
		}
		file := name + "/" + report.ResultFile
		err = checkpoint.Update(ctx, models, file, func(write func([]byte) error) error {
			there, err := report.Read(ctx, checkpoint.Join(models, file))
			if taken = err == nil && (there.Job != r.Job || there.ModelHash != r.ModelHash); errors.Is(err, fs.ErrNotExist) {
				return write(text.Bytes())
			}
			return err
		})
	}
	return name, err
}

// nameFor is the name that a model gets at a place: the next one, or the last one if that is of the same model.
// With force, a withdrawn model gets a new name.
func nameFor(ctx context.Context, models string, r *report.Result, force bool) (string, error) {
	last, err := Surroundings{}.Last(ctx, models)
	if err != nil {
		return "", err
	}
	there, err := report.Read(ctx, checkpoint.Join(models, modelName(last)+"/"+report.ResultFile))
	switch {
	case err == nil && there.Job == r.Job && there.ModelHash == r.ModelHash:
		if instead, err := export.Replacement(ctx, models, modelName(last)); err != nil || instead == "" || !force {
			return modelName(last), err
		}
		return modelName(last + 1), nil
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
		err = artifact.WithBucket(ctx, models, func(b checkpoint.Bucket) error {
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
