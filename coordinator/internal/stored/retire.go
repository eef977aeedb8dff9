package stored

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// Retire is checkpoint.Retire, and also leaves the job.DataFolder that a pinned checkpoint needs.
func Retire(ctx context.Context, b checkpoint.Bucket, folders ...string) error {
	all, err := checkpoint.List(ctx, b)
	if err != nil {
		return err
	}
	folders = slices.Clone(folders)
	for _, e := range all {
		if !e.Pinned || e.Manifest == nil {
			continue
		}
		j, err := job.FromJSON(e.Manifest.Spec)
		if err != nil {
			return err
		}
		folders = slices.DeleteFunc(folders, func(folder string) bool { return folder == j.DataFolder() })
	}
	return checkpoint.Retire(ctx, b, folders...)
}
