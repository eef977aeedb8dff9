package source

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// column is a column of a Parquet or Arrow file, or a field of a struct in one.
type column struct {
	name string
	// parent is the number of the column that has this one as a field, -1 at the top. Parents come first.
	parent int
	// typ is nil if the values cannot be decoded; typeName names their type then.
	typ      arrow.DataType
	typeName string
	// declared is the type that the writer meant, which may be narrower than typ.
	declared arrow.DataType
	// depth counts the structs around the values that a reader returns.
	depth int
}

// namesOf returns the names by which jobs find the columns. A column whose own name has dots hides the field of a
// struct with that path, which gets the empty name.
func namesOf(columns []column) []string {
	names := make([]string, len(columns))
	var dotted []string
	paths := map[string]bool{}
	for i, c := range columns {
		if c.parent < 0 {
			if names[i] = c.name; strings.Contains(c.name, ".") {
				dotted = append(dotted, c.name)
			}
		} else if schema.ColumnIndex(dotted, c.name) < 0 && !paths[c.name] {
			names[i], paths[c.name] = c.name, true
		}
	}
	return names
}

// isColumn reports whether a field can read such cells: scalars, and lists of scalars or of pairs.
func isColumn(n spelling.Node) bool {
	return !n.Nested() || n.Kind == spelling.Array && (!n.Items[0].Nested() || n.Items[0].IsPair())
}

// unusable says why no field can read column i, and is empty if one can.
func unusable(columns []column, i int) string {
	c := &columns[i]
	if c.typ != nil && isColumn(cells.Example(c.typ)) {
		return ""
	}
	for _, field := range columns[i:] {
		if field.parent == i {
			return fmt.Sprintf("it holds structs: name one of their fields, such as %q", field.name)
		}
	}
	name := c.typeName
	if c.typ != nil {
		name = c.typ.String()
	}
	return fmt.Sprintf("type %s is not supported; a field reads values, lists of values, and maps from values to numbers", name)
}

// Unusable is a column that no field can read.
type Unusable struct{ Name, Why string }

// UsableColumns is ColumnNames for one who chooses fields. The fields of a struct stand in its place, and columns that
// no field can read are returned apart.
func UsableColumns(f File, d job.Data) (names []string, left []Unusable, err error) {
	all, err := ColumnNames(f, d)
	if err != nil || job.FormatNamed(d.Format).Delimiter != "" || schema.Sparse(d.Format) {
		return all, nil, err
	}
	src, err := openFormat(f, d, nil)
	if err != nil {
		return nil, nil, err
	}
	if j := jsonOf(src); j != nil {
		return slices.Concat(j.members.paths(true), all[len(j.columns()):]), nil, nil
	}
	t := src.(*tableFile)
	var add func(parent int) (found bool)
	add = func(parent int) (found bool) {
		for i := parent + 1; i < len(t.columns); i++ {
			if t.columns[i].parent != parent || t.names[i] == "" {
				continue
			}
			found = true
			if why := unusable(t.columns, i); why == "" {
				names = append(names, t.names[i])
			} else if !add(i) {
				left = append(left, Unusable{t.names[i], why})
			}
		}
		return found
	}
	add(-1)
	return slices.Concat(names, all[len(t.names):]), left, nil
}

// CopyType returns the type that a column of the record batches has in Parquet and Arrow output.
func CopyType(sources []Source, col int) (common arrow.DataType) {
	for _, src := range sources {
		if t := declaredType(src, col); t != nil && t.ID() != arrow.NULL {
			t = cells.CopyType(t)
			common = cells.CommonType(cmp.Or(common, t), t)
		}
	}
	return cmp.Or[arrow.DataType](common, arrow.BinaryTypes.String)
}

// declaredType returns nil for a column of which a file has no values.
func declaredType(src Source, col int) arrow.DataType {
	t, ok := stored(src).(*tableFile)
	if !ok {
		return arrow.BinaryTypes.String
	}
	var folder *storage.Partition
	if p, ok := src.(*partitioned); ok {
		folder = p.columns[col]
		col = len(slices.DeleteFunc(slices.Clone(p.columns[:col]), func(c *storage.Partition) bool { return c != nil }))
		src = p.Source
	}
	if n, ok := src.(*nested); ok && folder == nil {
		if !n.columns[col].stored() {
			return arrow.BinaryTypes.String
		}
		col = n.columns[col].at
	}
	var types map[string]arrow.DataType
	if t.Found.Table != nil {
		types = t.Found.Table.Types
	}
	switch {
	case folder == nil:
		return cmp.Or(types[t.columns[col].name], t.columns[col].declared)
	case types[folder.Column] != nil || folder.Missing:
		return types[folder.Column]
	}
	return arrow.BinaryTypes.String
}
