package source

import (
	"context"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// SomeFiles makes up to n files of a split readable, evenly spread over all.
func SomeFiles(ctx context.Context, in *storage.Files, d job.Data, split string, patterns []string, n int) ([]File, error) {
	all, err := Find(ctx, in, d, split, patterns)
	if err != nil {
		return nil, err
	}
	some := make([]storage.File, min(n, len(all)))
	for i := range some {
		some[i] = all[i*len(all)/len(some)]
	}
	return PrepareAny(ctx, in, d, some)
}

// PrepareAny decompresses and decodes files whose format may differ from the format of d.
func PrepareAny(ctx context.Context, in *storage.Files, d job.Data, some []storage.File) ([]File, error) {
	return prepareAs(ctx, in, d, some, storage.Text{Encoding: d.Encoding})
}

// prepareAs makes files readable whose text is encoded in a given way.
func prepareAs(ctx context.Context, in *storage.Files, d job.Data, some []storage.File, text storage.Text) ([]File, error) {
	contents, err := in.Prepare(ctx, some, text)
	if err != nil {
		return nil, FaultOf(err, "")
	}
	joins, err := Joins(ctx, d)
	if err != nil {
		return nil, err
	}
	files := make([]File, len(some))
	for i, c := range contents {
		files[i] = File{Path: some[i].Name, Size: c.Size, Found: some[i], Plain: c, joins: joins}
	}
	return files, nil
}

// IsEmptyPart reports whether a file has no content, and was found in a folder or by a glob. Such a file is no error.
func (f *File) IsEmptyPart() bool { return f.Size == 0 && !f.Found.Named }

// Spread returns at most n elements of a list at even distances, including the first and the last.
func Spread[T any](all []T, n int) []T {
	if len(all) <= n {
		return all
	}
	some := make([]T, n)
	for i := range some {
		some[i] = all[i*(len(all)-1)/(n-1)]
	}
	return some
}
