package dataset

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// errFound ends the reading of a unit early.
var errFound = errors.New("found")

// Texts reads columns of the test files of d as text, record by record in the order of
// the files: what stands beside the rows of OpenScoring. A missing value is empty; the
// slice is reused.
func Texts(ctx context.Context, d job.Data, columns []string) iter.Seq2[[]string, error] {
	return Inventory{}.Texts(ctx, d, columns)
}

// Texts is that of the package.
func (v Inventory) Texts(ctx context.Context, d job.Data, columns []string) iter.Seq2[[]string, error] {
	return func(yield func([]string, error) bool) {
		row := make([]string, len(columns))
		shown := make([]func(int) string, len(columns))
		for batch, err := range v.columnBatches(ctx, d, columns, func(*source.Texts) {}) {
			if err != nil {
				yield(nil, err)
				return
			}
			for c := range shown {
				shown[c] = cells.ShownOf(batch[c])
			}
			for n := range batch[0].Len() {
				for c := range row {
					row[c] = shown[c](n)
				}
				if !yield(row, nil) {
					return
				}
			}
		}
	}
}

// columnBatches reads columns of the test files of d, some records at a time. It calls begin before the first ones.
func (v Inventory) columnBatches(ctx context.Context, d job.Data, columns []string, begin func(*source.Texts)) iter.Seq2[[]arrow.Array, error] {
	return func(yield func([]arrow.Array, error) bool) {
		in := source.QuietFiles()
		defer in.Close() // read only
		files, err := source.Resolve(ctx, in, d, schema.SplitNames[2], d.Test)
		if err == nil {
			err = source.CheckMembers(d, columns, files)
		}
		if err != nil {
			yield(nil, err)
			return
		}
		opened, err := source.OpenTexts(ctx, d, columns, files, schema.Strict)
		if err != nil {
			yield(nil, err)
			return
		}
		begin(opened)
		batch := make([]arrow.Array, len(columns))
		deliver := func(r *cells.Records) error {
			for c := range batch {
				batch[c] = opened.Column(r, c)
			}
			if !yield(batch, nil) {
				return errFound
			}
			return nil
		}
		for _, src := range opened.Sources {
			units, err := v.scan(ctx, src)
			if err == nil {
				err = source.LoadAll(ctx, units, deliver)
			}
			if err != nil {
				if !errors.Is(err, errFound) {
					yield(nil, err)
				}
				return
			}
		}
	}
}

// ColumnsAmong returns those of some columns that the first test file of d has.
func ColumnsAmong(ctx context.Context, d job.Data, columns ...string) ([]string, error) {
	in := source.QuietFiles()
	defer in.Close() // read only
	files, err := source.SomeFiles(ctx, in, d, schema.SplitNames[2], d.Test, 1)
	if err != nil || len(files) == 0 {
		return nil, err
	}
	names, err := source.ColumnNames(files[0], d)
	return slices.DeleteFunc(slices.Clone(columns), func(c string) bool { return schema.ColumnIndex(names, c) < 0 }), err
}
