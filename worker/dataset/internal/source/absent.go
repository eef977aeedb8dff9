package source

import (
	"context"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// openTolerant opens a file that does not fit its job, as far as the schema tolerates that.
func openTolerant(f File, d job.Data, s *schema.Schema) (Source, error) {
	columns := append([]string{s.Label}, s.Columns...)
	if s.Tolerance == schema.AnyFormat {
		d = Refit(f, d, columns)
	}
	if headless(d) || d.Format == job.FormatJSONL { // numbered columns would shift, and JSON may lack any member as it is
		return openParts(f, d, s, nil)
	}
	names, err := ColumnNames(f, d)
	if err != nil {
		return nil, err
	}
	shape, err := shapeOf(f, d)
	if err != nil {
		return nil, err
	}
	absent := slices.DeleteFunc(columns, func(column string) bool {
		return !s.MayLack(column) || schema.HasColumn(names, column) || shape.leadsInto(column)
	})
	src, err := openParts(f, d, s, absent)
	if p, ok := src.(*partitioned); ok && err == nil {
		p.absent = absent
		p.refuse = func(column string) error {
			_, err := openParts(f, d, s, slices.DeleteFunc(slices.Clone(absent), func(other string) bool { return other == column }))
			return withFolderHint(f, d, err)
		}
	}
	return src, err
}

// Lacks returns the columns that an opened file does not have, and that are read as missing values.
func Lacks(src Source) []string {
	if p, ok := src.(*partitioned); ok {
		return p.absent
	}
	return nil
}

// CheckPresent refuses a column that none of some files has, since its name is probably misspelled. It opens as few as it can.
func CheckPresent(ctx context.Context, sources []Source) error {
	if len(sources) == 0 {
		return nil
	}
	first, err := opened(ctx, sources[0])
	if err != nil {
		return err
	}
	absent := slices.Clone(Lacks(first))
	for i := len(sources) - 1; i > 0 && len(absent) > 0; i-- { // a column that was added is in the last file
		src, err := opened(ctx, sources[i])
		if err != nil {
			return err
		}
		if _, none := src.(empty); !none {
			absent = slices.DeleteFunc(absent, func(column string) bool { return !slices.Contains(Lacks(src), column) })
		}
	}
	if len(absent) == 0 {
		return nil
	}
	return first.(*partitioned).refuse(absent[0])
}

func opened(ctx context.Context, src Source) (Source, error) {
	if lazy, ok := src.(*Lazy); ok {
		return lazy.Opened(ctx)
	}
	return src, nil
}
