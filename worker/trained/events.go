package trained

import (
	"context"
	"fmt"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/internal/recommend/events"
)

// EventsBeside returns where the records and counts of a job's event log are, given one of its checkpoints.
func EventsBeside(j *job.Job, location string) string {
	dir, _ := checkpoint.Split(location, 2)
	return checkpoint.Join(dir, j.EventsFolder())
}

// Attach adds the catalog, the counts and the histories to the model of an event log. location is that of its checkpoint, or empty.
func Attach(ctx context.Context, about *artifact.About, j *job.Job, location string) error {
	if j.Spec.Data.Events == nil {
		return nil
	}
	if about.AttachedAt = events.Location(j, ""); location != "" { // the checkpoints may have moved
		about.AttachedAt = EventsBeside(j, location)
	}
	f, err := events.OpenFolder(ctx, about.AttachedAt)
	if err == nil {
		about.Attached = f.Served(j.Spec.Data.Events)
	}
	return err
}

// EarlierEvents finds the histories that a warm start continues.
func EarlierEvents(ctx context.Context, from *job.From) (f *events.Folder, err error) {
	location, err := Earlier(ctx, from)
	if err != nil {
		return nil, err
	}
	err = checkpoint.With(ctx, location, func(b checkpoint.Bucket) error {
		source, err := checkpoint.ReadSource(ctx, b)
		if err != nil {
			return err
		}
		if source.StateHash != from.StateHash {
			return fmt.Errorf("%s no longer has the model that the job continues from", location)
		}
		if source.Artifact {
			m, err := artifact.ManifestAt(ctx, location)
			if err == nil {
				f = &events.Folder{Location: location, Files: m.Attached}
			}
			return err
		}
		j, err := job.FromJSON(source.Spec)
		if err == nil {
			f, err = events.OpenFolder(ctx, EventsBeside(j, location))
		}
		return err
	})
	return f, err
}
