package predict

import (
	"io"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/dataset"
)

// vectorTable writes an Arrow or Parquet file with a column of ids, and one of lists of float32 that are all as long.
type vectorTable struct {
	to    dataset.RecordWriter
	build *array.RecordBuilder
	rows  int
}

// vectorsAtOnce is how many rows a record batch has, all but the last.
const vectorsAtOnce = 16384

// newVectorTable begins a file; id is its first column. Unless that has strings, append each id to ids, and then call addVector.
func newVectorTable(to io.Writer, format string, id arrow.Field, width int) (t *vectorTable, err error) {
	vector := arrow.Field{Name: "vector", Type: arrow.FixedSizeListOfNonNullable(int32(width), arrow.PrimitiveTypes.Float32)}
	if format == "parquet" { // which has no lists of a fixed size
		vector.Type = arrow.ListOfNonNullable(arrow.PrimitiveTypes.Float32)
	}
	schema := arrow.NewSchema([]arrow.Field{id, vector}, nil)
	t = &vectorTable{build: array.NewRecordBuilder(memory.DefaultAllocator, schema)}
	t.to, err = newRecordWriter(to, format, schema, vector.Name)
	return t, err
}

// newRecordWriter begins a file in the format arrow or parquet. plain is as for dataset.NewParquetFile.
func newRecordWriter(to io.Writer, format string, schema *arrow.Schema, plain ...string) (dataset.RecordWriter, error) {
	if format == "parquet" {
		return dataset.NewParquetFile(to, schema, plain...), nil
	}
	return artifact.NewArrowFile(to, schema)
}

// Add implements vectorWriter.
func (t *vectorTable) Add(id string, vector []float32) error {
	t.ids().(*array.StringBuilder).Append(id)
	return t.addVector(vector)
}

func (t *vectorTable) ids() array.Builder { return t.build.Field(0) }

// addVector writes the vector of the last id.
func (t *vectorTable) addVector(vector []float32) error {
	lists := t.build.Field(1).(array.ListLikeBuilder)
	lists.Append(true)
	lists.ValueBuilder().(*array.Float32Builder).AppendValues(vector, nil)
	if t.rows++; t.rows%vectorsAtOnce == 0 {
		return t.flush()
	}
	return nil
}

func (t *vectorTable) flush() error {
	rec := t.build.NewRecord()
	defer rec.Release()
	return t.to.Write(rec)
}

// Close implements vectorWriter.
func (t *vectorTable) Close() error {
	defer t.build.Release()
	if t.rows%vectorsAtOnce != 0 {
		if err := t.flush(); err != nil {
			return err
		}
	}
	return t.to.Close()
}
