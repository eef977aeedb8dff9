package dataset

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"slices"

	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/place"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// Arrived is a file that the training split names now.
type Arrived struct {
	// Name can stand for the file in a job with the same root.
	Name    string
	Size    int64
	Version string
	// Whole says that it cannot be there in part: the objects of most stores appear at once.
	Whole bool
	// Rewritten names the Delta Lake table of the file if files have been removed from it. The file may then hold rows
	// that were in an earlier one.
	Rewritten string
}

// unfinished end the names that programs give to files until they are whole.
var unfinished = []string{".tmp", ".part", ".partial"}

// Arrivals returns the files that the training split names now, in their order. Other than for a job
// that begins, there may be none. Left out are those that other splits name, and unfinished ones.
func Arrivals(ctx context.Context, d job.Data) ([]Arrived, error) {
	in := source.NewFiles(slog.Default())
	defer in.Close() // read only
	taken := map[string]bool{}
	others := slices.Concat(d.Valid, d.Test, d.Catalog)
	if d.Events != nil {
		others = append(others, d.Events.Forget...)
	}
	var all []Arrived
	for i, p := range slices.Concat(others, d.Train) {
		found, err := in.Find(ctx, d.Root, p, d.Rules < job.RulesNormal)
		if errors.As(err, new(place.None)) {
			continue
		} else if err != nil {
			return nil, err
		}
		for _, f := range found {
			taken[f.Name] = taken[f.Name] || i < len(others)
			if taken[f.Name] || f.Size == 0 || slices.Contains(unfinished, path.Ext(f.Name)) {
				continue
			}
			taken[f.Name] = true
			a := Arrived{Name: f.NameIn(d.Root, p), Size: f.Size, Version: f.Version, Whole: f.AppearsWhole()}
			if vector, ok := f.Vector(); ok { // deleting rows leaves the file as it is
				a.Version += fmt.Sprintf(" without %d rows", vector.Cardinality)
			}
			if f.Table != nil && len(f.Table.Removed) > 0 {
				a.Rewritten = f.Table.Name
			}
			all = append(all, a)
		}
	}
	return all, nil
}

// WithListing is what 0.6 had in place of a Snapshot, and serves the jobs that it has interrupted. listed returns checksums of the names of the files
// that were found under the context, or nil if those are over 16,384. Given these as only, patterns and folders stand for no other files.
func WithListing(ctx context.Context, only []uint32) (_ context.Context, listed func() []uint32) {
	return place.WithListing(ctx, only)
}
