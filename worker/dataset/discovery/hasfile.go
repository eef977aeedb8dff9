package discovery

import (
	"context"
	"os"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// HasFile reports whether a file or an object is among the files of the data, under any of its names.
func HasFile(ctx context.Context, d job.Data, location string) bool {
	in := source.QuietFiles()
	defer in.Close() // read only
	for _, pattern := range d.Files() {
		// Files that cannot be listed cannot be read either, and their reader reports why.
		files, _ := source.Find(ctx, in, d, "", []string{pattern})
		for _, f := range files {
			isSide := func(side storage.Side) bool { return sameFile(side.Name, location) }
			if sameFile(f.Name, location) || slices.ContainsFunc(f.Sides, isSide) {
				return true
			}
		}
	}
	return false
}

// sameFile reports whether two paths or URLs lead to one file.
func sameFile(a, b string) bool {
	first, errFirst := bucket.Parse(a)
	second, errSecond := bucket.Parse(b)
	if errFirst != nil || errSecond != nil {
		return false
	}
	if first.Scheme != "file" || second.Scheme != "file" {
		return first.Name() == second.Name()
	}
	infoFirst, errFirst := os.Stat(first.Path)
	infoSecond, errSecond := os.Stat(second.Path)
	return errFirst == nil && errSecond == nil && os.SameFile(infoFirst, infoSecond)
}
