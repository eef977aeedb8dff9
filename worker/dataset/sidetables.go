package dataset

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/request"
)

// SideTables are those of a job, in memory. They never change.
type SideTables struct {
	specs []job.SideTable
	joins []source.Joined
}

// ReadSideTables reads those of a job, unless this process has them in memory.
func ReadSideTables(ctx context.Context, d job.Data) (SideTables, error) {
	joins, err := source.Joins(ctx, d)
	return SideTables{d.SideTables, joins}, err
}

// Lookups is ReadSideTables and SideTables.Lookups.
func Lookups(ctx context.Context, d job.Data, of *request.Values) ([]*request.Lookup, error) {
	tables, err := ReadSideTables(ctx, d)
	if err != nil {
		return nil, err
	}
	return tables.Lookups(of)
}

// Lookups prepares the tables for the records of a reader, and of the readers that are made from it.
func (t SideTables) Lookups(of *request.Values) (all []*request.Lookup, _ error) {
	for i, j := range t.joins {
		table, err := of.Prepare(j)
		if err != nil {
			return nil, &InputError{Msg: fmt.Sprintf("the side table %s: %v", t.specs[i].Files[0], err)}
		}
		all = append(all, table)
	}
	return all, nil
}

// FromSideTable reports whether one of a job's side tables has a column.
func FromSideTable(ctx context.Context, d job.Data, column string) (bool, error) {
	joins, err := source.Joins(ctx, d)
	return slices.ContainsFunc(joins, func(j source.Joined) bool { return schema.HasColumn(j.Names, column) }), err
}

// CopySideTables reads the files of a job's side tables, and returns the copy of each: see job.Copies. It refuses a table that the model
// could not be served with.
func CopySideTables(ctx context.Context, d job.Data) (copies [][]byte, err error) {
	defer func() {
		if errors.As(err, new(*InputError)) && !errors.As(err, new(fault.Caused)) {
			err = fault.Caused{Err: err, Cause: job.CauseSideTable}
		}
	}()
	d.Copies = job.Copies{}
	tables, err := ReadSideTables(ctx, d)
	if err != nil {
		return nil, err
	}
	values, err := request.NewValues(d.WithoutFits())
	if err == nil {
		_, err = tables.Lookups(values)
	}
	for i := 0; i < len(tables.joins) && err == nil; i++ {
		var file bytes.Buffer
		err = tables.joins[i].WriteCopy(&file)
		copies = append(copies, file.Bytes())
	}
	return copies, err
}

// WithNewerTables returns a model's data with other files for its side tables. Each pattern stands for the tables whose key and
// columns it has. unused lists the patterns that have nothing to do with any table.
func WithNewerTables(ctx context.Context, d job.Data, patterns []string) (_ job.Data, unused []string, err error) {
	joins, err := source.Joins(ctx, d)
	if err != nil {
		return d, nil, err
	}
	read := d.TowerColumns(false)
	for _, j := range joins {
		read = append(read, j.On)
	}
	newer := make([][]string, len(joins))
	for _, pattern := range patterns {
		used, incomplete := false, error(nil)
		for i, j := range joins {
			has, err := tableColumns(ctx, d, pattern, j.Columns[0])
			if err != nil {
				return d, nil, err
			}
			var found, absent []string
			for c, name := range j.Columns {
				if schema.HasColumn(has, name) {
					found = append(found, name)
				} else if c == 0 || schema.HasColumn(read, j.Names[c]) {
					absent = append(absent, name)
				}
			}
			if len(absent) == 0 {
				used, newer[i] = true, append(newer[i], pattern)
			} else if len(found) > 1 {
				const msg = "it lacks columns that the model reads from its side table %s: add %s"
				incomplete = &InputError{File: pattern, Msg: fmt.Sprintf(msg, d.SideTables[i].Files[0], fault.Clip(strings.Join(absent, ", ")))}
			}
		}
		if !used && incomplete != nil {
			return d, nil, incomplete
		} else if !used {
			unused = append(unused, pattern)
		}
	}
	d.SideTables = slices.Clone(d.SideTables)
	for i, files := range newer {
		if len(files) > 0 {
			d.SideTables[i].Files, d.SideTables[i].Digest = files, ""
		}
	}
	return d, unused, nil
}

// tableColumns returns the columns of a table's first file. A text is cut at the delimiter that finds the key.
func tableColumns(ctx context.Context, d job.Data, pattern, key string) ([]string, error) {
	in := source.QuietFiles()
	defer in.Close() // read only
	d = d.Only("--catalog", pattern)
	d.SideTables, d.Header = nil, nil
	files, err := source.SomeFiles(ctx, in, d, schema.SplitNames[2], d.Test, 1)
	if err != nil || len(files) == 0 {
		return nil, err
	}
	if d, err = source.Fit(files[0], d, []string{key}); err != nil {
		return nil, err
	}
	return source.ColumnNames(files[0], d)
}

// NoSideTable is the error for a pattern that WithNewerTables has not used.
func NoSideTable(pattern string) error {
	return &InputError{File: pattern, Msg: "--catalog takes a newer version of a side table, but the model has no side table with these columns"}
}

// unlistedNotice counts the records whose key a side table lacks. A first training is refused if the table has none of the keys.
func (s *Set) unlistedNotice(t *fault.Tally) Notice {
	table := s.settings.SideTables[t.Field]
	n := Notice{File: t.First.File, Line: t.First.Line, Count: t.Count, Text: counted(t.Count, "record has", "records have") +
		fmt.Sprintf(" a key in column %q that the side table %s lacks, and missing values in its columns", table.JoinedOn(), table.Files[0])}
	if !slices.ContainsFunc(s.found.Tallies, func(o fault.Tally) bool { return o.Kind == fault.OddListed && o.Field == t.Field }) {
		n.Refuses = firstJob
		n.Text = fmt.Sprintf("no value in column %q is in column %q of the side table %s: check that these two columns have the same keys",
			table.JoinedOn(), table.Key, table.Files[0])
	}
	return n
}
