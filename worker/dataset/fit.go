package dataset

import (
	"context"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// Fit returns how to read the test files of d, which may have another format or
// delimiter than d says. What it cannot tell it leaves as it is, so that reading the
// files says what is wrong.
func Fit(ctx context.Context, d job.Data) (job.Data, error) {
	if !job.FormatNamed(d.Format).Columns {
		return d, nil
	}
	in := source.QuietFiles()
	defer in.Close() // read only
	files, err := source.SomeFiles(ctx, in, d, schema.SplitNames[2], d.Test, 1)
	if err != nil || len(files) == 0 {
		return d, err
	}
	return source.Fit(files[0], d, source.FieldColumns(d))
}
