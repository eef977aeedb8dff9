package trained

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

// DataBeside returns where a job's DataFolder is, given one of its checkpoints.
func DataBeside(j *job.Job, location string) string {
	dir, _ := checkpoint.Split(location, 2)
	return checkpoint.Join(dir, j.DataFolder())
}

// Attach adds the side tables to a model, or the catalog, the counts and the histories of an event log. location is that of its
// checkpoint, or empty.
func Attach(ctx context.Context, about *artifact.About, j *job.Job, location string) (err error) {
	if j.DataFolder() == "" {
		return nil
	}
	if about.AttachedAt = checkpoint.Join(j.Spec.Checkpoint.Dir, j.DataFolder()); location != "" { // the checkpoints may have moved
		about.AttachedAt = DataBeside(j, location)
	}
	if j.Spec.Data.Events == nil {
		about.Attached, err = sideTableFiles(ctx, j.Spec.Data, about.AttachedAt)
		return err
	}
	f, err := events.OpenFolder(ctx, about.AttachedAt)
	if err == nil {
		about.Attached = f.Served(j.Spec.Data.Events)
	}
	return err
}

// AttachAs is Attach for a job that was trained under another name, as the trials of a tuning are.
func AttachAs(ctx context.Context, about *artifact.About, j job.Job, trainedAs, location string) error {
	j.Metadata.Name = trainedAs
	return Attach(ctx, about, &j, location)
}

// EarlierEvents finds the histories that a warm start continues.
func EarlierEvents(ctx context.Context, from *job.From) (*events.Folder, error) {
	location, err := Earlier(ctx, from)
	if err != nil {
		return nil, err
	}
	source, err := SourceAt(ctx, location)
	if err != nil {
		return nil, err
	}
	if source.StateHash != from.StateHash {
		return nil, fmt.Errorf("%s no longer has the model that the job continues from", location)
	}
	if source.Artifact {
		return attachedAt(ctx, location)
	}
	j, err := job.FromJSON(source.Spec)
	if err != nil {
		return nil, err
	}
	return events.OpenFolder(ctx, DataBeside(j, location))
}

// attachedAt returns the attached files of the artifact at a location.
func attachedAt(ctx context.Context, location string) (*events.Folder, error) {
	m, err := artifact.ManifestAt(ctx, location)
	if err != nil {
		return nil, err
	}
	return &events.Folder{Location: location, Files: m.Attached}, nil
}
