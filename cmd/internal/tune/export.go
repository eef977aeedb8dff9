package tune

import (
	"context"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
	"github.com/fathom-train/fathom/worker/trained"
)

// ExportCheckpoint writes the model of a trial from its last checkpoint, as that of the job which its status has.
func ExportCheckpoint(ctx context.Context, s *proto.JobStatus, dir string) error {
	return trained.WithCheckpoint(ctx, trained.FinalCheckpoint(s), func(location string, b checkpoint.Bucket, stored *checkpoint.Manifest) error {
		rows := artifact.FromCheckpoint(b, stored)
		head, err := rows.Head(ctx)
		if err != nil {
			return err
		}
		renamed := *stored
		renamed.Spec = s.GetSpec()
		renamed.TrainedSpec = s.GetTrainedSpec()
		j, err := trained.CheckpointJob(&renamed, nil)
		if err != nil {
			return err
		}
		about, err := trained.AboutCheckpoint(&renamed, head)
		if err == nil {
			err = trained.AttachAs(ctx, &about, *j, s.GetJob(), location)
		}
		if err == nil {
			_, err = trained.FromSource(ctx, &renamed, dir, about, rows)
		}
		return err
	})
}
