package source

import (
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Texts are opened files whose cells are read as text, without being turned into the keys of a model.
type Texts struct {
	// Schema has one field for each column that was asked for, in the same order.
	Schema *schema.Schema
	// Sources has one source for each file.
	Sources []Source
}

// OpenTexts opens files to read the named columns. tolerance says how the files may differ from d, but each column must be in
// at least one file.
func OpenTexts(ctx context.Context, d job.Data, columns []string, files []File, tolerance schema.Tolerance) (*Texts, error) {
	sparse := schema.Sparse(d.Format)
	if sparse && slices.ContainsFunc(columns, func(c string) bool { return !slices.Contains(FieldColumns(d), c) }) {
		return nil, &fault.InputError{Msg: "format " + d.Format + " has no named columns"}
	}
	d = withColumnsAsFields(d, columns)
	s, err := schema.New(d, d.Fields)
	if err != nil {
		return nil, err
	}
	if !sparse {
		s.DropLabel()
	}
	s.Scoring = true
	s.Verbatim = true
	s.Tolerance = tolerance
	sources, err := OpenAll(files, d, s)
	if err != nil {
		return nil, err
	}
	return &Texts{Schema: s, Sources: sources}, CheckPresent(ctx, sources)
}

// withColumnsAsFields returns data settings that read the columns and nothing else.
func withColumnsAsFields(d job.Data, columns []string) job.Data {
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
	return d
}

// FieldColumns returns the columns that the fields of a job read.
func FieldColumns(d job.Data) (columns []string) {
	for _, f := range d.Fields {
		columns = append(columns, f.Columns()...)
	}
	return columns
}

// Column returns the cells that a record batch has in the column with index c among the opened columns.
func (t *Texts) Column(r *cells.Records, c int) arrow.Array {
	return r.Rec.Column(1 + t.Schema.Fields[c].Col)
}

// Row returns the cells of record n as the file has them.
func (t *Texts) Row(r *cells.Records, n int) []string { return t.Rows(r, []int{n})[0] }

// Rows returns the Row of each of the records. The rows share their memory, because a preview keeps millions of cells,
// and the garbage collector visits every allocation.
func (t *Texts) Rows(r *cells.Records, records []int) (rows [][]string) {
	width := len(t.Schema.Fields)
	texts := make([]string, len(records)*width)
	for c := 0; c < width && len(records) > 0; c++ {
		cells.ShowRows(texts[c:], width, t.Column(r, c), records)
	}
	for i := range records {
		rows = append(rows, texts[i*width:][:width:width])
	}
	return rows
}

// errEnough ends the reading of a unit early.
var errEnough = errors.New("enough records")

// EachRecord calls f with every record of a unit until it returns false. bad says that the record could not be cut into columns.
func (u *Unit) EachRecord(ctx context.Context, f func(r *cells.Records, n int, bad bool) bool) error {
	err := u.Src.Load(ctx, u, func(r *cells.Records) error {
		for n := range int(r.Rec.NumRows()) {
			if !f(r, n, r.IsBroken(n)) {
				return errEnough
			}
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// CheckMembers refuses a column that none of the files has, if they are JSON Lines. Other formats refuse it when they are opened.
func CheckMembers(d job.Data, columns []string, files []File) (unknown error) {
	for i := 0; i < len(files) && d.Format == job.FormatJSONL; i++ {
		names, err := ColumnNames(files[i], d)
		if err != nil {
			return err
		}
		columns = slices.DeleteFunc(slices.Clone(columns), func(c string) bool { return schema.ColumnIndex(names, c) >= 0 })
		if len(columns) == 0 {
			return nil
		}
		unknown = files[i].Bad("%s", fault.Unknown("column", columns[0], names))
	}
	return unknown
}
