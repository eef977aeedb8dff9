package dataset

import (
	"context"
	"log/slog"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// Present fails unless the files that the data name are there. Nothing of them is read.
func Present(ctx context.Context, d job.Data) error {
	in := source.NewFiles(slog.New(slog.DiscardHandler))
	defer in.Close() // read only
	for i, patterns := range [][]string{d.Train, d.Valid, d.Test} {
		if _, err := source.Find(ctx, in, d, schema.SplitNames[i], patterns); err != nil {
			return err
		}
	}
	if _, err := source.Find(ctx, in, d, "catalog", d.Catalog); err != nil {
		return err
	}
	for i, f := range d.Fields {
		if f.Vectors != nil {
			if _, err := source.Find(ctx, in, d, vectorsAt(i), []string{f.Vectors.File}); err != nil {
				return err
			}
		}
	}
	return nil
}

// CountTestFiles returns how many test files the data name. Nothing of them is read.
func CountTestFiles(ctx context.Context, d job.Data) (int, error) {
	in := source.NewFiles(slog.New(slog.DiscardHandler))
	defer in.Close() // read only
	files, err := source.Find(ctx, in, d, schema.SplitNames[2], d.Test)
	return len(files), err
}
