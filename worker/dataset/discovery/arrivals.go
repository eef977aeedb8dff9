package discovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// Arrived is a file that the training split names now.
type Arrived struct {
	// Name can stand for the file in a job with the same root.
	Name    string
	Size    int64
	Version string
	// Whole says that it cannot be there in part: the objects of most stores appear at once.
	Whole bool
	// Rewritten names the table of the file if files have been removed from it. The file may then hold rows
	// that were in an earlier one.
	Rewritten string
	// Uncommitted says that the job that writes to its folder has not ended.
	Uncommitted bool
}

// Survey is the state of a table that others write to.
type Survey struct {
	Files []Arrived
	// Writing names the working folders of the jobs that have not committed yet, and Abandoned those of the jobs that have died.
	Writing, Abandoned []string
}

// writerPatience is how long a job may leave its working folder unchanged before it counts as dead.
const writerPatience = 24 * time.Hour

// unfinished end the names that programs give to files until they are whole.
var unfinished = []string{".tmp", ".part", ".partial"}

// Arrivals returns the files that the training split names now, in their order. Other than for a job
// that begins, there may be none. Left out are those that other splits name, and unfinished ones.
func Arrivals(ctx context.Context, d job.Data) ([]Arrived, error) {
	s, err := TakeSurvey(ctx, d)
	return s.Files, err
}

// TakeSurvey is Arrivals, and also tells who is writing there.
func TakeSurvey(ctx context.Context, d job.Data) (s Survey, err error) {
	ctx = storage.Release(ctx)
	in := source.NewFiles(slog.Default())
	defer in.Close() // read only
	taken := map[string]bool{}
	others := slices.Concat(d.Valid, d.Test, d.Catalog)
	if d.Events != nil {
		others = append(others, d.Events.Forget...)
	}
	now := time.Now()
	lives := func(w *storage.Writer) bool { return w != nil && now.Sub(w.Changed) < writerPatience }
	met := map[*storage.Writer]bool{}
	for i, p := range slices.Concat(others, d.Train) {
		found, err := in.Find(ctx, d.Root, p, d.Rules < job.RulesNormal)
		if err != nil && !errors.As(err, new(storage.None)) {
			return Survey{}, err
		}
		for _, f := range found {
			taken[f.Name] = taken[f.Name] || i < len(others)
			if taken[f.Name] || source.OfSideTable(d, &f, p) || f.Size == 0 || slices.Contains(unfinished, path.Ext(f.Name)) {
				continue
			}
			taken[f.Name] = true
			a := Arrived{Name: f.NameIn(d.Root, p), Size: f.Size, Version: f.Version, Whole: f.AppearsWhole(), Uncommitted: lives(f.Writer)}
			if vector, ok := f.Vector(); ok { // deleting rows leaves the file as it is
				a.Version += fmt.Sprintf(" without %d rows", vector.Cardinality)
			}
			if f.Table != nil && f.Table.Rewritten {
				a.Rewritten = f.Table.Name
			}
			s.Files = append(s.Files, a)
		}
		for _, w := range in.Writers() {
			switch name := w.Folder.NameIn(d.Root, p); {
			case met[w] || i < len(others):
			case lives(w):
				s.Writing = append(s.Writing, name)
			default:
				s.Abandoned = append(s.Abandoned, name)
			}
			met[w] = met[w] || i >= len(others)
		}
	}
	return s, nil
}

// WithListing is what 0.6 had in place of a Snapshot, and serves the jobs that it has interrupted. Under the context, patterns and
// folders stand only for the files whose names have one of the ascending checksums.
func WithListing(ctx context.Context, only []uint32) context.Context {
	return storage.WithListing(ctx, only)
}
