package dataset

import (
	"context"
	"errors"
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
	for _, p := range slices.Concat(d.Valid, d.Test, d.Catalog) {
		found, err := there(ctx, in, d, p)
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			taken[f.Name] = true
		}
	}
	var all []Arrived
	for _, p := range d.Train {
		found, err := there(ctx, in, d, p)
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			if taken[f.Name] || f.Size == 0 || slices.Contains(unfinished, path.Ext(f.Name)) {
				continue
			}
			taken[f.Name] = true
			a := Arrived{Name: f.NameIn(d.Root, p), Size: f.Size, Version: f.Version, Whole: f.AppearsWhole()}
			if f.Table != nil && len(f.Table.Removed) > 0 {
				a.Rewritten = f.Table.Name
			}
			all = append(all, a)
		}
	}
	return all, nil
}

// there finds the files that a pattern names, if any.
func there(ctx context.Context, in *place.Files, d job.Data, pattern string) ([]place.File, error) {
	found, err := in.Find(ctx, d.Root, pattern, d.Rules < job.RulesNormal)
	if none := (place.None{}); errors.As(err, &none) {
		return nil, nil
	}
	return found, err
}
