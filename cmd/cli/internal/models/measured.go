package models

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/fathom-train/fathom/cmd/cli/internal/app"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/report"
	"github.com/fathom-train/fathom/worker/trained"
)

// A final stage trains on the held-out splits. They can therefore judge only the model from before that stage, whose scores the
// run has reported, and whose checkpoint it keeps.

// hasLearned reports whether the exported model of a job has trained on one of the job's held-out splits.
func hasLearned(j *job.Job, split string) bool {
	return slices.Contains(j.FinalSplits(), split) || slices.Contains(j.Spec.Data.Seen, split)
}

// openMeasured opens the model at a location as it was before it trained on a split.
func openMeasured(ctx context.Context, a *app.App, location string, exported *trained.Models, split string) (_ *trained.Models, release func() error, err error) {
	m, from := exported.Members[0], ""
	if len(exported.Members) == 1 && !m.Manifest.Compact() && !slices.Contains(m.Job.Spec.Data.Seen, split) {
		if from, err = measuredCheckpoint(ctx, location, m.Manifest.StateHash); err != nil {
			return nil, nil, err
		}
	}
	if from == "" {
		return nil, nil, fault.Input(fmt.Errorf("%s has trained on the %s split in a final stage, so its scores there would be too good, and no copy from before that is at hand: "+
			"use --data with later records, or read the scores in the run's report", text.Line(location), split))
	}
	dir, remove, err := trained.Scratch()
	if err != nil {
		return nil, nil, err
	}
	var measured *trained.Models
	if _, err = trained.FromCheckpoint(ctx, from, dir); err == nil {
		measured, err = trained.OpenLazily(ctx, dir)
	}
	if err != nil {
		return nil, nil, errors.Join(err, remove())
	}
	measured.Members[0].Job = beforeFinalStage(measured.Members[0].Job)
	fmt.Fprintf(a.Err, "%s: the %s split measures the model from before its final stage\n", text.Line(location), split)
	return measured, func() error { return errors.Join(measured.Close(), remove()) }, nil
}

// beforeFinalStage returns a job that does not count its held-out records as learned.
func beforeFinalStage(j *job.Job) *job.Job {
	before := *j
	before.Spec.Train.FinalStage = nil
	before.Spec.Data.Learned = nil
	return &before
}

// measuredCheckpoint finds the checkpoint from before the final stage of the model with a hash. It returns "" unless the
// location is in a run's working directory or in a model store that has kept it.
func measuredCheckpoint(ctx context.Context, location, hash string) (string, error) {
	location, err := bucket.Absolute(location)
	if err != nil {
		return "", err
	}
	r, err := trained.Resolve(ctx, location)
	if err != nil {
		return "", err
	}
	if above, name := checkpoint.Split(location, 1); r.Home == "" && name == trained.ModelDir {
		r.Home = above
	}
	if r.Home == "" {
		return "", nil
	}
	final, err := trained.CheckpointOf(ctx, r.Home, hash)
	if err != nil {
		return "", err
	}
	if final != "" {
		m, _, err := trained.NewestCheckpoint(ctx, final)
		if err != nil {
			return "", err
		}
		return trained.MeasuredCheckpoint(ctx, final, m)
	}
	// The job has named another folder for its checkpoints.
	result, err := report.Read(ctx, checkpoint.Join(r.Home, report.ResultFile))
	if errors.Is(err, fs.ErrNotExist) || err == nil && (result.ModelHash != hash || result.FinalStage == nil) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return result.FinalStage.Checkpoint, nil
}
