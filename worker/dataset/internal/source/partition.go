package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// Open opens one file with the columns that its folders stand for, and with the columns of the job's side tables. A column of the
// same name in the file itself comes first.
func Open(f File, d job.Data, s *schema.Schema) (src Source, err error) {
	var joins []joining
	if s != nil && len(f.joins) > 0 {
		if s, joins, err = planJoins(&f, d, s); err != nil {
			return nil, withFolderHint(f, d, err)
		}
	}
	src, err = openParts(f, d, s, nil)
	if s != nil && s.Tolerance > schema.Strict && !s.Sparse && errors.As(err, new(*fault.InputError)) {
		src, err = openTolerant(f, d, s)
	}
	if err == nil && len(joins) > 0 {
		src = withJoins(src, s, joins)
	}
	return src, withFolderHint(f, d, err)
}

// withFolderHint adds to a fault of a file that it was only found in a folder, if it was.
func withFolderHint(f File, d job.Data, err error) error {
	if bad, ok := errors.AsType[*fault.InputError](err); ok {
		bad.Msg += FolderHint(f, d)
	}
	return err
}

// FolderHint says how to leave out a file that was found in a folder. It is empty for one that was named.
func FolderHint(f File, d job.Data) string {
	if f.Found.Folder == "" {
		return ""
	}
	return fmt.Sprintf(" (found in the folder %s: if it does not belong to the data, name the files, as in %s/*.%s)", f.Found.Folder, f.Found.Folder, d.Format)
}

// openParts is Open with missing values for some absent columns.
func openParts(f File, d job.Data, s *schema.Schema, absent []string) (Source, error) {
	partitions := PartitionsOf(f.Found)
	for _, side := range f.Found.Sides {
		partitions = append(slices.Clip(partitions), storage.Partition{Column: side.Column, Value: "1", Missing: side.Column == job.QueryFile})
	}
	if s == nil || len(partitions)+len(absent)+len(f.joined) == 0 && f.Found.Table == nil {
		return openNested(f, d, s)
	}
	own, err := StoredColumns(f, d)
	if err != nil {
		return nil, err
	}
	p := &partitioned{columns: make([]*storage.Partition, 1+len(s.Columns))}
	inner := *s
	inner.Columns = nil
	for i, column := range append([]string{s.Label}, s.Columns...) {
		for k := range partitions {
			if one := &partitions[k]; one.Column == column && !slices.Contains(own, column) && !(i == 0 && schema.Sparse(d.Format)) {
				p.columns[i] = one
			}
		}
		if p.columns[i] == nil && f.Found.Table != nil {
			p.columns[i] = tableColumn(&f.Found, own, column)
		}
		if slices.Contains(absent, column) || lacksItsStruct(&f.Found, own, column) {
			p.columns[i] = &storage.Partition{Column: column, Missing: true}
		}
		if slices.Contains(f.joined, column) {
			p.columns[i] = joinedLater
		}
		if p.columns[i] == nil {
			inner.Columns = append(inner.Columns, column)
		}
	}
	if len(inner.Columns) == 1+len(s.Columns) {
		return openNested(f, d, s)
	}
	if len(inner.Columns) == 0 { // some column has to tell how many rows there are
		usable, _, err := UsableColumns(f, d)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(usable, func(name string) bool { return name != "" && slices.Contains(own, name) })
		if i < 0 {
			return nil, f.Bad("no column of the file itself is read, only those of its folders")
		}
		inner.Columns = usable[i : i+1]
	}
	inner.Label, inner.Columns = inner.Columns[0], inner.Columns[1:]
	if p.Source, err = openNested(f, d, &inner); err != nil {
		return p, err
	}
	return p, p.openSides(f, append([]string{s.Label}, s.Columns...))
}

// tableColumn returns the value that a column of a table has in a file that does not store it: that of its partition, or
// a missing one if the column was added to the table later. It returns nil for other columns.
func tableColumn(f *storage.File, own []string, column string) *storage.Partition {
	i := schema.ColumnIndex(f.Table.Columns, column)
	if i < 0 || schema.ColumnIndex(own, column) >= 0 {
		return nil
	}
	name := f.Table.Columns[i]
	if k := slices.IndexFunc(f.Partitions, func(p storage.Partition) bool { return p.Column == name }); k >= 0 {
		return &f.Partitions[k]
	}
	return &storage.Partition{Column: name, Missing: true}
}

// lacksItsStruct reports whether a column is a field with a default value, and the file is older than the struct around it.
func lacksItsStruct(f *storage.File, own []string, column string) bool {
	if f.Table == nil || f.Table.Within[column] == "" {
		return false
	}
	return !slices.ContainsFunc(own, func(name string) bool { return strings.HasPrefix(name, f.Table.Within[column]+".") })
}

// ColumnNames returns the names of a file's columns, with those of its folders and its table; none
// where the format has none.
func ColumnNames(f File, d job.Data) ([]string, error) {
	names, err := StoredColumns(f, d)
	return withOuterColumns(f, names), err
}

// withOuterColumns appends the columns of a file's folders, its table and the side tables to those that it stores.
func withOuterColumns(f File, names []string) []string {
	for _, p := range PartitionsOf(f.Found) {
		if !slices.Contains(names, p.Column) {
			names = append(names, p.Column)
		}
	}
	for _, side := range f.Found.Sides {
		if side.Plain != nil {
			names = append(names, side.Column)
		}
	}
	if table := f.Found.Table; table != nil {
		for i, name := range table.Columns {
			isStruct := i+1 < len(table.Columns) && strings.HasPrefix(table.Columns[i+1], name+".")
			if schema.ColumnIndex(names, name) < 0 && !isStruct {
				names = append(names, name)
			}
		}
	}
	return withJoined(f, names)
}

// StoredColumns returns the names of the columns in a file; none where the format has none.
func StoredColumns(f File, d job.Data) ([]string, error) {
	if schema.Sparse(d.Format) {
		return nil, nil
	}
	shape, err := readShape(f, d)
	return shape.names, err
}

// partitioned is a file some of whose columns are those of its folders, or of side tables, or absent.
type partitioned struct {
	Source
	// columns has an element per column of the record batch: nil for those in the file.
	columns []*storage.Partition
	// sides replace some of those, by their places.
	sides map[int]*sideColumn
	joins []joining
	// absent are the columns that it lacks. refuse returns the error of a reader that needs one of them.
	absent []string
	refuse func(column string) error
}

// stored returns the source without the columns of its folders, and those that are made of others.
func stored(src Source) Source {
	if p, ok := src.(*partitioned); ok {
		src = p.Source
	}
	if n, ok := src.(*nested); ok {
		return n.Source
	}
	return src
}

func (p *partitioned) Scan(ctx context.Context) ([]*Unit, error) { return scanAs(ctx, p.Source, p) }

// Load puts the columns of the folders and the side tables between those of the file.
func (p *partitioned) Load(ctx context.Context, u *Unit, consume func(*cells.Records) error) error {
	return p.Source.Load(ctx, u, func(r *cells.Records) (err error) {
		columns := make([]arrow.Array, len(p.columns))
		inner := make([]int, len(p.columns)) // the file's column for each, -1 for none
		outer := make([]int, 0, r.Rec.NumCols())
		for i, one := range p.columns {
			switch inner[i] = -1; {
			case one == nil:
				inner[i] = len(outer)
				outer = append(outer, i)
				columns[i] = r.Rec.Column(inner[i])
			case p.sides[i] != nil:
				if columns[i], err = p.sides[i].of(r); err != nil {
					return err
				}
			case one != joinedLater:
				columns[i] = constant(one, int(r.Rec.NumRows()))
			}
		}
		whole, own := new(cells.Records), slices.Clone(columns)
		for _, j := range p.joins {
			whole.Matches = append(whole.Matches, j.fill(columns, own))
		}
		whole.Rec = cells.Record(columns, int(r.Rec.NumRows()))
		for _, f := range r.Broken {
			if f.Col >= len(outer) {
				f.Col = -1
			} else if f.Col >= 0 {
				f.Col = outer[f.Col]
			}
			whole.Broken = append(whole.Broken, f)
		}
		whole.At = func(row, col int) fault.InputError {
			if col >= 0 {
				col = inner[col]
			}
			return r.At(row, col)
		}
		return consume(whole)
	})
}

// constant is a column of text with one value.
func constant(p *storage.Partition, rows int) arrow.Array {
	b := array.NewBinaryBuilder(memory.DefaultAllocator, arrow.BinaryTypes.Binary)
	b.Reserve(rows)
	for range rows {
		if p.Missing {
			b.AppendNull()
		} else {
			b.AppendString(p.Value)
		}
	}
	return b.NewArray()
}
