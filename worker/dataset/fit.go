package dataset

import (
	"context"
	"log/slog"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/place"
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
	in := source.NewFiles(slog.New(slog.DiscardHandler))
	defer in.Close() // read only
	files, err := someFiles(ctx, in, d, schema.SplitNames[2], d.Test, 1)
	if err != nil || len(files) == 0 {
		return d, err
	}
	return source.Fit(files[0], d, fieldColumns(d))
}

func fieldColumns(d job.Data) (columns []string) {
	for _, f := range d.Fields {
		columns = append(columns, f.Columns()...)
	}
	return columns
}

// someFiles makes up to n files of a split readable, evenly spread over all.
func someFiles(ctx context.Context, in *place.Files, d job.Data, split string, patterns []string, n int) ([]source.File, error) {
	all, err := source.Find(ctx, in, d, split, patterns)
	if err != nil {
		return nil, err
	}
	some := make([]place.File, min(n, len(all)))
	for i := range some {
		some[i] = all[i*len(all)/len(some)]
	}
	return prepareFiles(ctx, in, d, some)
}

// prepareFiles makes files readable as plain text or columns.
func prepareFiles(ctx context.Context, in *place.Files, d job.Data, some []place.File) ([]source.File, error) {
	contents, err := in.Prepare(ctx, some, place.Text{Encoding: d.Encoding})
	if err != nil {
		return nil, source.FaultOf(err, "")
	}
	files := make([]source.File, len(some))
	for i, c := range contents {
		files[i] = source.File{Path: some[i].Name, Size: c.Size, Found: some[i], Plain: c}
	}
	return files, nil
}
