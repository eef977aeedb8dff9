package artifact

import (
	"context"
	"errors"
	"fmt"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/ps/table"
)

// Open opens the artifact in a directory, and the job in it.
func Open(dir string) (*export.Artifact, *job.Job, error) {
	model, err := export.Open(dir)
	return withJob(dir, model, err)
}

// OpenAt is Open for a directory or a URL, and for a place of models, of which it opens the newest.
func OpenAt(ctx context.Context, location string) (*export.Artifact, *job.Job, error) {
	if newest, err := export.Locate(ctx, location); err == nil {
		location = newest
	} else if !errors.Is(err, export.ErrNone) {
		return nil, nil, err
	}
	model, err := export.OpenAt(ctx, location)
	return withJob(location, model, err)
}

// OpenNext is OpenAt for a URL and who has an earlier model: see export.OpenNext.
func OpenNext(ctx context.Context, location string, since *export.Artifact) (*export.Artifact, *job.Job, error) {
	model, err := export.OpenNext(ctx, location, since)
	return withJob(location, model, err)
}

// withJob adds the job to an artifact that was opened, or not.
func withJob(location string, model *export.Artifact, err error) (*export.Artifact, *job.Job, error) {
	if errors.Is(err, export.ErrNone) || errors.Is(err, export.ErrFormat) {
		return nil, nil, fault.Input(err)
	}
	if err != nil {
		return nil, nil, err
	}
	j, err := JobOf(model)
	if err != nil {
		return nil, nil, errors.Join(fault.Input(fmt.Errorf("artifact %s: %w", location, err)), model.Close())
	}
	return model, j, nil
}

// JobOf returns the job in an artifact, which must fit its tables and tensors.
func JobOf(model *export.Artifact) (*job.Job, error) {
	j, err := job.FromJSON(model.Manifest.Job)
	if err != nil {
		return nil, err
	}
	j.Spec.Data = j.Spec.Data.WithForms(checkpoint.FormsOf(model.Manifest.Fields))
	var tables []table.Schema
	for _, t := range model.Manifest.Tables {
		tables = append(tables, t.Schema)
	}
	if err := sameTables(j, tables); err != nil {
		return nil, err
	}
	return j, sameTensors(j, model.Manifest.Tensors)
}
