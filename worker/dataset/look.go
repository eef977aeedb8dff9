package dataset

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// Table is a look at the files of a split: columns and some of their records.
type Table struct {
	// Columns are the names, Stored the types that the files give them.
	Columns, Stored []string
	// Unusable are the columns that no field can read. They are not among Columns, and neither are structs: their
	// fields are, by paths such as device.os.
	Unusable []UnusableColumn
	// Rows are some of the records as text, evenly spread over the files; Total is how
	// many the files have that were looked at.
	Rows  [][]string
	Total int64
	// Estimated is about how many records all files have.
	Estimated int64
	// Broken describes the first record met that cannot be cut into columns, or is nil. Rows has none of those.
	Broken error
}

// UnusableColumn is a column that no field can read, and why.
type UnusableColumn struct{ Name, Why string }

// Bounds of a Table.
const (
	cellsMax    = 4_000_000
	rowsWanted  = 40_000
	filesLooked = 16
)

// Look reads some records of the training files, whose format is known.
func Look(ctx context.Context, d job.Data) (*Table, error) {
	return LookAt(ctx, d, schema.SplitNames[0], rowsWanted)
}

// LookAt reads at most rows records of the files of the split train, valid or test.
func LookAt(ctx context.Context, d job.Data, split string, rows int) (*Table, error) {
	patterns := map[string][]string{"train": d.Train, "valid": d.Valid, "test": d.Test}[split]
	in := source.NewFiles(slog.New(slog.DiscardHandler))
	defer in.Close() // read only
	all, err := source.Find(ctx, in, d, split, patterns)
	if err != nil {
		return nil, err
	}
	files, err := someFiles(ctx, in, d, split, patterns, filesLooked)
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, &InputError{Msg: "there are no files to look at"}
	}
	t := &Table{}
	var unusable []source.Unusable
	if t.Columns, unusable, err = source.UsableColumns(files[0], d); err != nil {
		return nil, err
	}
	for _, c := range unusable {
		t.Unusable = append(t.Unusable, UnusableColumn(c))
	}
	if len(t.Columns) == 0 && len(unusable) > 0 {
		return nil, files[0].Bad("no column can be used; column %q: %s", unusable[0].Name, unusable[0].Why)
	}
	if err := checkWidth(files[0], len(t.Columns)); err != nil {
		return nil, err
	}
	var twice []string
	t.Columns, twice = nameable(t.Columns)
	for _, name := range twice {
		t.Unusable = append(t.Unusable, UnusableColumn{name, "several columns have this name"})
	}
	if len(t.Columns) == 0 {
		return nil, files[0].Bad("it has no column with a name of its own")
	}
	s, sources, err := openTexts(ctx, d, t.Columns, files)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	var units []*source.Unit
	for _, src := range sources {
		u, err := src.Scan(ctx)
		if err != nil {
			return nil, err
		}
		units = append(units, u...)
	}
	for _, u := range units {
		t.Total += int64(u.Records)
	}
	if t.Total == 0 {
		return nil, &InputError{File: files[0].Path, Msg: "there are no records in it"}
	}
	t.Estimated = t.Total * int64(len(all)) / int64(len(files))
	if err := t.read(ctx, s, units, min(rows, max(1, cellsMax/len(t.Columns)))); err != nil || len(t.Rows) == 0 {
		return nil, cmp.Or(err, t.Broken)
	}
	return t, nil
}

// read takes about want records of units that are evenly spread. It draws them, as every n-th could be in step with the data.
func (t *Table) read(ctx context.Context, s *Set, units []*source.Unit, want int) error {
	chosen := make([]*source.Unit, min(len(units), want, max(16, want/4096)))
	left := 0
	for i := range chosen {
		chosen[i] = units[i*len(units)/len(chosen)]
		left += chosen[i].Records
	}
	for _, u := range chosen {
		err := eachRecordOf(ctx, u, func(r *cells.Records, n int, bad bool) bool {
			if bad {
				left--
				if t.Broken == nil {
					t.Broken = firstBroken(r)
				}
				return true
			}
			if t.Stored == nil {
				for c := range t.Columns {
					t.Stored = append(t.Stored, cells.StoredType(r.Rec.Column(1+s.schema.Fields[c].Col).DataType()).String())
				}
			}
			if int(random.Below(0, uint64(left), uint64(max(left, 1)))) < want-len(t.Rows) {
				t.Rows = append(t.Rows, s.textsOf(r, n))
			}
			left--
			return true
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// NormalText returns the one spelling that training gives all those of a category, such as 1 for 1.0.
func NormalText(text string) string { return string(spellings.Value(new([]byte), []byte(text))) }

// spellings takes only the empty text for a missing value.
var spellings = normal.New([]string{""}, job.RulesDefault)

// columnsMax is the most columns among which fields are chosen. A job that lists its own fields may read wider files.
const columnsMax = 4 * job.FieldsMax

func checkWidth(f source.File, columns int) error {
	if columns <= columnsMax {
		return nil
	}
	return f.Bad("it has %d columns, but fathom chooses among at most %d, and a job has at most %d fields: "+
		"if they are one-hot encoded, give each category as one column of values; otherwise list the fields in a job", columns, columnsMax, job.FieldsMax)
}
