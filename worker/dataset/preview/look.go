package preview

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// Table is a look at the files of a split: columns and some of their records.
type Table struct {
	// Columns are the names, Stored the types that the files give them.
	Columns, Stored []string
	// Unusable are the columns that no field can read. They are not among Columns, and neither are structs: their
	// fields are, by paths such as device.os.
	Unusable []UnusableColumn
	// Partial are those of Columns that only some of the files have.
	Partial []PartialColumn
	// TimeParts are the columns that make up PartitionTime, if the folders have a time.
	TimeParts []string
	// Partitions are the columns that folders stand for.
	Partitions []string
	// Joined are those of Columns that only a side table has.
	Joined []string
	// Rows are some of the records as text, evenly spread over the files; Total is how
	// many the files have that were looked at.
	Rows  [][]string
	Total int64
	// Estimated is about how many records all files have.
	Estimated int64
	// Broken describes the first record met that cannot be cut into columns, or is nil. Rows has none of those.
	Broken error

	// structs are the columns of Parquet and Arrow files whose fields are among Columns.
	structs []string
}

// UnusableColumn is a column that no field can read, and why.
type UnusableColumn = source.Unusable

// PartialColumn is a column that was added to a table, or dropped from it. It has missing values in the files that lack it.
type PartialColumn struct {
	Name string
	// Since is the first file that has it, and Until the last. They are empty if those are the first and the last of all.
	Since, Until string
	// Required is the error of a job that cannot do without the column.
	Required error
}

// PartitionTime is the column with the time that folders such as year=2026/month=9/day=22 stand for.
const PartitionTime = source.PartitionTime

// Bounds of a Table.
const (
	cellsMax     = 4_000_000
	textBytesMax = 256 << 20
	rowsWanted   = 40_000
)

// Look reads some records of the training files, whose format is known.
func Look(ctx context.Context, d job.Data) (*Table, error) {
	return LookAt(ctx, d, schema.SplitNames[0], rowsWanted)
}

// LookAt reads at most rows records of the files of the split train, valid or test.
func LookAt(ctx context.Context, d job.Data, split string, rows int) (*Table, error) {
	patterns := map[string][]string{"train": d.Train, "valid": d.Valid, "test": d.Test}[split]
	in := source.QuietFiles()
	defer in.Close() // read only
	all, err := source.Find(ctx, in, d, split, patterns)
	if err != nil {
		return nil, err
	}
	files, looked, err := filesToLookAt(ctx, in, d, all)
	if err != nil {
		return nil, err
	}
	t := &Table{}
	if err := t.findColumns(files, d); err != nil {
		return nil, err
	}
	opened, err := source.OpenTexts(ctx, d, t.Columns, files, schema.AbsentColumns)
	if err != nil {
		return nil, err
	}
	for i, src := range opened.Sources {
		looked[i].src = src
	}
	if err := scanAll(ctx, looked); err != nil {
		return nil, err
	}
	for _, f := range looked {
		t.Total += int64(source.Records(f.units))
		t.Estimated += f.standsFor()
	}
	if t.Total == 0 {
		return nil, &fault.InputError{File: files[0].Path, Msg: "there are no records in it"}
	}
	t.findPartial(looked, d)
	if err := t.read(ctx, opened, looked, min(rows, max(1, cellsMax/len(t.Columns)))); err != nil || len(t.Rows) == 0 {
		return nil, cmp.Or(err, t.Broken)
	}
	for c, name := range t.Columns {
		if stored, joined := source.JoinedType(opened.Sources[0], 1+opened.Schema.Fields[c].Col); joined {
			t.Joined = append(t.Joined, name)
			t.Stored[c] = cmp.Or[arrow.DataType](stored, arrow.Null).String()
		}
	}
	return t, nil
}

// filesToLookAt makes a sample of some files readable, and returns them without and with their weights.
func filesToLookAt(ctx context.Context, in *storage.Files, d job.Data, all []storage.File) (files []source.File, looked []lookedFile, err error) {
	none := &fault.InputError{Msg: "there are no files to look at"}
	if len(all) == 0 {
		return nil, nil, none
	}
	var some []storage.File
	var weights []float64
	for i, weight := range fileWeights(all, affordable(all)) {
		if weight > 0 {
			some = append(some, all[i])
			weights = append(weights, weight)
		}
	}
	prepared, err := source.PrepareAny(ctx, in, d, some)
	if err != nil {
		return nil, nil, err
	}
	for i, f := range prepared {
		if !f.IsEmptyPart() {
			files = append(files, f)
			looked = append(looked, lookedFile{File: f, weight: weights[i]})
		}
	}
	if len(files) == 0 {
		return nil, nil, none
	}
	return files, looked, nil
}

// findColumns takes the columns that any of the files has.
func (t *Table) findColumns(files []source.File, d job.Data) error {
	all, unusable, err := source.UnionColumns(files, d)
	if err != nil {
		return err
	}
	t.Unusable = unusable
	if len(all) == 0 && len(unusable) > 0 {
		return files[0].Bad("no column can be used; column %q: %s", unusable[0].Name, unusable[0].Why)
	}
	if err := checkWidth(files[0], len(all)); err != nil {
		return err
	}
	var twice []string
	t.Columns, twice = nameable(all)
	for _, name := range twice {
		t.Unusable = append(t.Unusable, UnusableColumn{Name: name, Why: "several columns have this name"})
	}
	if len(t.Columns) == 0 {
		return files[0].Bad("it has no column with a name of its own")
	}
	if !job.FormatNamed(d.Format).Text {
		stored, err := source.StoredColumns(files[0], d)
		if err != nil {
			return err
		}
		t.structs = slices.DeleteFunc(stored, func(name string) bool { return slices.Contains(t.Columns, name) })
	}
	for _, p := range files[0].Found.Partitions {
		t.Partitions = append(t.Partitions, p.Column)
	}
	for _, p := range source.TimeParts(files[0].Found) {
		t.TimeParts = append(t.TimeParts, p.Column)
	}
	return nil
}

// findPartial lists the columns that some of the opened files lack.
func (t *Table) findPartial(files []lookedFile, d job.Data) {
	for _, name := range t.Columns {
		lacks := func(f lookedFile) bool { return slices.Contains(source.Lacks(f.src), name) }
		without := slices.IndexFunc(files, lacks)
		if without < 0 {
			continue
		}
		f := files[without].File
		c := PartialColumn{Name: name, Required: f.Bad("no column %q, which other files have%s", name, source.FolderHint(f, d))}
		with := slices.DeleteFunc(slices.Clone(files), lacks)
		if lacks(files[0]) {
			c.Since = with[0].Path
		}
		if lacks(files[len(files)-1]) {
			c.Until = with[len(with)-1].Path
		}
		t.Partial = append(t.Partial, c)
	}
}

// columnsMax is the most columns among which fields are chosen. A job that lists its own fields may read wider files.
const columnsMax = 4 * job.FieldsMax

func checkWidth(f source.File, columns int) error {
	if columns <= columnsMax {
		return nil
	}
	return f.Bad("it has %d columns, but fathom chooses among at most %d, and a job has at most %d fields: "+
		"if they are one-hot encoded, give each category as one column of values; otherwise list the fields in a job", columns, columnsMax, job.FieldsMax)
}
