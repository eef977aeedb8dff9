package dataset

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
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
		for batch, err := range v.columnBatches(ctx, d, columns, func(*Set, []source.Source) {}) {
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

// columnBatches reads columns of the test files of d, some records at a time. It calls opened before the first ones.
func (v Inventory) columnBatches(ctx context.Context, d job.Data, columns []string, opened func(*Set, []source.Source)) iter.Seq2[[]arrow.Array, error] {
	return func(yield func([]arrow.Array, error) bool) {
		in := source.NewFiles(slog.New(slog.DiscardHandler))
		defer in.Close() // read only
		files, err := source.Resolve(ctx, in, d, schema.SplitNames[2], d.Test)
		if err == nil {
			err = checkMembers(d, columns, files)
		}
		if err != nil {
			yield(nil, err)
			return
		}
		s, sources, err := openTexts(ctx, d, columns, files)
		if err != nil {
			yield(nil, err)
			return
		}
		defer s.Close()
		opened(s, sources)
		batch := make([]arrow.Array, len(columns))
		deliver := func(r *cells.Records) error {
			for c := range batch {
				batch[c] = r.Rec.Column(1 + s.schema.Fields[c].Col)
			}
			if !yield(batch, nil) {
				return errFound
			}
			return nil
		}
		for _, src := range sources {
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
	in := source.NewFiles(slog.New(slog.DiscardHandler))
	defer in.Close() // read only
	files, err := someFiles(ctx, in, d, schema.SplitNames[2], d.Test, 1)
	if err != nil || len(files) == 0 {
		return nil, err
	}
	names, err := source.ColumnNames(files[0], d)
	return slices.DeleteFunc(slices.Clone(columns), func(c string) bool { _, absent := schema.FindColumn(names, c); return absent != nil }), err
}

// checkMembers refuses a column that none of some files of JSON Lines lists. Other formats refuse it when they are opened.
func checkMembers(d job.Data, columns []string, files []source.File) (unknown error) {
	for i := 0; i < len(files) && d.Format == job.FormatJSONL; i++ {
		names, err := source.ColumnNames(files[i], d)
		if err != nil {
			return err
		}
		columns = slices.DeleteFunc(slices.Clone(columns), func(c string) bool {
			_, err := schema.FindColumn(names, c)
			return err == nil
		})
		if len(columns) == 0 {
			return nil
		}
		unknown = files[i].Bad("%s", fault.Unknown("column", columns[0], names))
	}
	return unknown
}

// openTexts opens files with the columns as fields.
func openTexts(ctx context.Context, d job.Data, columns []string, files []source.File) (*Set, []source.Source, error) {
	return openTolerantTexts(ctx, d, columns, files, schema.Strict)
}

// openTolerantTexts is openTexts for files that need not be alike. Each column must be in one of them.
func openTolerantTexts(ctx context.Context, d job.Data, columns []string, files []source.File, tolerance schema.Tolerance) (*Set, []source.Source, error) {
	sparse := schema.Sparse(d.Format)
	if sparse && slices.ContainsFunc(columns, func(c string) bool { return !slices.Contains(fieldColumns(d), c) }) {
		return nil, nil, &InputError{Msg: "format " + d.Format + " has no named columns"}
	}
	d.Learned = nil // recognizing records would need further columns
	model := d.ResolvedFields()
	d.Fields, d.Weight, d.Group, d.Train, d.Valid, d.Test, d.Holdout = nil, "", "", nil, nil, nil, nil
	for _, c := range columns {
		field := job.Field{Name: c}
		// What the model reads as a map may be stored as a struct.
		unpacks := func(f job.Field) bool { return f.Column == c && f.Key+f.Weights != "" }
		if !job.FormatNamed(d.Format).Text && slices.ContainsFunc(model, unpacks) {
			field.Weights = job.WeightsPlain
		}
		d.Fields = append(d.Fields, field)
	}
	d.Shown = nil
	d.Label, d.Tasks, d.Dense = "\x00", nil, nil // none: the label may be one of the columns
	s, _, err := prepare(ctx, d, true, sparse, tolerance, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, nil, err
	}
	s.schema.Verbatim = true
	sources, err := source.OpenAll(files, d, s.schema)
	if err == nil {
		err = source.CheckPresent(ctx, sources)
	}
	if err != nil {
		return nil, nil, errors.Join(err, s.Close())
	}
	return s, sources, nil
}

// eachRecordOf calls f with every record of a unit until it returns false. bad says that the record could not be cut into columns.
func eachRecordOf(ctx context.Context, u *source.Unit, f func(r *cells.Records, n int, bad bool) bool) error {
	err := u.Src.Load(ctx, u, func(r *cells.Records) error {
		broken := make(map[int]bool, len(r.Broken))
		for _, b := range r.Broken {
			broken[b.Row] = true
		}
		for n := range int(r.Rec.NumRows()) {
			if !f(r, n, broken[n]) {
				return errFound
			}
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return nil
	}
	return err
}

// textsOf returns the values of record n as the file has them.
func (s *Set) textsOf(r *cells.Records, n int) []string { return s.appendTexts(nil, r, []int{n})[0] }

// appendTexts appends textsOf for some records. They share their memory, because a look keeps millions of values, and the
// garbage collector visits every allocation.
func (s *Set) appendTexts(rows [][]string, r *cells.Records, records []int) [][]string {
	width := len(s.schema.Fields)
	texts := make([]string, len(records)*width)
	for c := 0; c < width && len(records) > 0; c++ {
		cells.ShowRows(texts[c:], width, r.Rec.Column(1+s.schema.Fields[c].Col), records)
	}
	for i := range records {
		rows = append(rows, texts[i*width:][:width:width])
	}
	return rows
}
