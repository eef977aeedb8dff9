package dataset

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/parquet"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/source"
)

// ItemTable is a catalog as texts. The first column has the ids, and the others of the item's tower follow it.
type ItemTable struct {
	Columns []string
	Rows    [][]string
}

// ReadItemTable reads the catalog of a job, with all columns or only those of the tower. Its numbers get decimal points.
func ReadItemTable(ctx context.Context, d job.Data, all bool) (*ItemTable, error) {
	c := new(Catalog)
	if err := c.read(ctx, d, all); err != nil {
		return nil, fmt.Errorf("the catalog: %w", err)
	}
	s, err := schema.New(d, d.Fields)
	if err != nil {
		return nil, err
	}
	t := &ItemTable{Columns: c.Columns, Rows: make([][]string, c.Len())}
	room := make([]string, c.Len()*len(c.Columns))
	for i := range t.Rows {
		t.Rows[i] = room[i*len(c.Columns):][:0:len(c.Columns)]
		for column, name := range c.Columns {
			cell := c.Cell(i, column)
			if c.data.Decimal == "," && s.ReadsNumbers(name) {
				number, err := source.WithPoint(nil, []byte(cell))
				if cell = string(number); err != nil {
					return nil, &InputError{Msg: fmt.Sprintf("the catalog: record %d, column %q: %v", i+1, name, err)}
				}
			}
			t.Rows[i] = append(t.Rows[i], cell)
		}
	}
	return t, nil
}

// CheckIDs refuses a catalog in which an id is missing or repeated.
func (t *ItemTable) CheckIDs(ids IDs) error {
	listed := make(map[uint64]bool, len(t.Rows))
	for i, row := range t.Rows {
		key := ids.Key(row[0])
		if key == 0 || listed[key] {
			return &InputError{Msg: fmt.Sprintf("record %d of the catalog has the id %.40q, which is missing or repeated: list each item once", i+1, row[0])}
		}
		listed[key] = true
	}
	return nil
}

// Write writes a Parquet file with the columns of the table, and more that have lists. fill calls add with each record.
func (t *ItemTable) Write(to io.Writer, more []string, fill func(add func(row []string, lists ...[]string) error) error) error {
	return t.WriteFormat(func(s *arrow.Schema) RecordWriter { return parquet.NewWriter(to, s, more...) }, more, fill)
}

// WriteFormat is Write with the writer that open returns.
func (t *ItemTable) WriteFormat(open func(*arrow.Schema) RecordWriter, more []string, fill func(add func(row []string, lists ...[]string) error) error) error {
	var fields []arrow.Field
	for c, name := range slices.Concat(t.Columns, more) {
		f := arrow.Field{Name: name, Type: arrow.BinaryTypes.String, Nullable: true}
		if c >= len(t.Columns) || c > 0 && slices.ContainsFunc(t.Rows, func(row []string) bool { return c < len(row) && source.IsPlainList(row[c]) }) {
			f.Type = arrow.ListOf(f.Type)
		}
		fields = append(fields, f)
	}
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil))
	w := open(b.Schema())
	addList := func(c int, values []string) {
		list := b.Field(c).(*array.ListBuilder)
		list.Append(true)
		list.ValueBuilder().(*array.StringBuilder).AppendValues(values, nil)
	}
	err := fill(func(row []string, lists ...[]string) error {
		for c := range t.Columns {
			if c >= len(row) || row[c] == "" {
				b.Field(c).AppendNull()
			} else if texts, ok := b.Field(c).(*array.StringBuilder); ok {
				texts.Append(row[c])
			} else if values, err := SplitList(row[c]); err == nil {
				addList(c, values)
			} else {
				addList(c, row[c:c+1]) // a text that merely begins with a bracket
			}
		}
		for c := range more {
			addList(len(t.Columns)+c, lists[c])
		}
		if b.Field(0).Len() < source.BlockRows/4 {
			return nil
		}
		return w.Write(b.NewRecord())
	})
	if err == nil && b.Field(0).Len() > 0 {
		err = w.Write(b.NewRecord())
	}
	return cmp.Or(err, w.Close())
}
