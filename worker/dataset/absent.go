package dataset

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/preview"
)

// The files of a table differ: columns are added and dropped, and the exporting program changes. A first training reads a
// feature as missing where a file lacks it, but takes a column that no file has for a mistake in the job. A job that has been
// trained before has no such mistake, so the publishing gate judges what its later files lack.

type provenKey struct{}

// Proven returns a context under which Open and NewPass read the data of a job that has been trained before, as an update or
// a retraining does. Any file may then lack a feature's column, and have another format or delimiter than the job says.
func Proven(ctx context.Context) context.Context { return context.WithValue(ctx, provenKey{}, true) }

// trainingTolerance is that of Open and NewPass.
func trainingTolerance(ctx context.Context) schema.Tolerance {
	if ctx.Value(provenKey{}) != nil {
		return schema.AnyFormat
	}
	return schema.AbsentColumns
}

// checkPresent refuses a first training if no file of a split has some column.
func (s *Set) checkPresent(ctx context.Context, sources map[string][]source.Source) error {
	if s.schema.Tolerance == schema.AnyFormat {
		return nil
	}
	for _, split := range schema.SplitNames {
		if err := source.CheckPresent(ctx, sources[split]); err != nil {
			return err
		}
	}
	return nil
}

// lack says that a file does not have a column.
type lack struct{ File, Column string }

// lacksOf lists what some opened files lack.
func lacksOf(sources []source.Source) (all []lack) {
	for _, src := range sources {
		for _, column := range source.Lacks(src) {
			all = append(all, lack{src.Name(), column})
		}
	}
	return all
}

// noteLacks adds a notice for each column that some files lack. A lack may be listed several times.
func (s *Set) noteLacks(all []lack) {
	var first []lack
	files, seen := map[string]int64{}, map[lack]bool{}
	for _, l := range all {
		if seen[l] {
			continue
		}
		if files[l.Column] == 0 {
			first = append(first, l)
		}
		seen[l] = true
		files[l.Column]++
	}
	for _, l := range first[:min(len(first), noticesOfAKind)] {
		which := "this file lacks"
		if more := files[l.Column] - 1; more > 0 {
			which = fmt.Sprintf("this file and %d more lack", more)
		}
		s.members = append(s.members, Notice{File: l.File, Text: fmt.Sprintf("%s the column %q, so its values are missing there", which, l.Column)})
	}
	if more := len(first) - noticesOfAKind; more > 0 {
		s.members = append(s.members, Notice{Text: counted(int64(more), "more column is", "more columns are") + " absent from some files"})
	}
}

// filesForColumns is how many files Columns looks into.
const filesForColumns = 8

// Columns returns the columns that a field could read in a few of the training files, among them the first and the last.
func Columns(ctx context.Context, d job.Data) (all []string, err error) {
	format := job.FormatNamed(d.Format)
	if !format.Columns && !format.Sparse() {
		return nil, nil
	}
	in := source.QuietFiles()
	defer in.Close() // read only
	found, err := source.Find(ctx, in, d, schema.SplitNames[0], d.Train)
	if err != nil {
		return nil, err
	}
	files, err := source.PrepareAny(ctx, in, d, source.Spread(found, filesForColumns))
	if err != nil {
		return nil, err
	}
	if files = slices.DeleteFunc(files, func(f source.File) bool { return f.IsEmptyPart() }); format.Sparse() {
		return sparseColumns(ctx, d, files)
	}
	for _, f := range files {
		names, _, err := source.UsableColumns(f, source.Refit(f, d, readColumns(d)))
		if err != nil {
			return nil, err
		}
		all = append(all, names...)
	}
	keys, err := preview.KeyColumns(ctx, d, all)
	if err != nil && !errors.As(err, new(*InputError)) { // the training reports those
		return nil, err
	}
	all = append(all, keys...)
	slices.Sort(all)
	return slices.Compact(all), nil
}

// readColumns returns the columns of the fields and the labels.
func readColumns(d job.Data) []string { return append(source.FieldColumns(d), d.LabelColumns()...) }
