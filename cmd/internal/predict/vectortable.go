package predict

import (
	"io"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
)

// batches writes an Arrow or Parquet file, one record batch after the other.
type batches struct {
	*array.RecordBuilder
	file dataset.RecordWriter
}

// newBatches begins a file in the format arrow or parquet. plain is as for dataset.NewParquetFile.
func newBatches(to io.Writer, format string, fields []arrow.Field, plain ...string) (b batches, err error) {
	schema := arrow.NewSchema(fields, nil)
	b.RecordBuilder = array.NewRecordBuilder(memory.DefaultAllocator, schema)
	if format == "parquet" {
		b.file = dataset.NewParquetFile(to, schema, plain...)
	} else {
		b.file, err = artifact.NewArrowFile(to, schema)
	}
	return b, err
}

// flush ends a batch, unless it is empty.
func (b batches) flush() error {
	rec := b.NewRecord()
	defer rec.Release()
	if rec.NumRows() == 0 {
		return nil
	}
	return b.file.Write(rec)
}

// Close writes the last batch, and ends the file.
func (b batches) Close() error {
	if err := b.flush(); err != nil {
		return err
	}
	return b.file.Close()
}

// vectorTable has a column of ids, and one of lists of float32 that are all as long.
type vectorTable struct {
	batches
	// kept, unless it is nil, takes the ids from the data, so that they keep their type.
	kept *dataset.Copier
}

// vectorsAtOnce is how many rows a record batch has, all but the last.
const vectorsAtOnce = 16384

// newVectorTable begins a file; id is its first column. Unless that has strings, set kept.
func newVectorTable(to io.Writer, format string, id arrow.Field, width int) (*vectorTable, error) {
	vector := arrow.Field{Name: "vector", Type: arrow.FixedSizeListOfNonNullable(int32(width), arrow.PrimitiveTypes.Float32)}
	if format == "parquet" { // which has no lists of a fixed size
		vector.Type = arrow.ListOfNonNullable(arrow.PrimitiveTypes.Float32)
	}
	b, err := newBatches(to, format, []arrow.Field{id, vector}, vector.Name)
	return &vectorTable{batches: b}, err
}

// Add writes an id with its vector.
func (t *vectorTable) Add(id string, vector []float32) error {
	if t.kept == nil {
		t.Field(0).(*array.StringBuilder).Append(id)
	} else if _, err := t.kept.Next(t.Field(0)); err != nil {
		return err
	}
	lists := t.Field(1).(array.ListLikeBuilder)
	lists.Append(true)
	lists.ValueBuilder().(*array.Float32Builder).AppendValues(vector, nil)
	if lists.Len() < vectorsAtOnce {
		return nil
	}
	return t.flush()
}
