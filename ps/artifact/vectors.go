package artifact

import (
	"io"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/apache/arrow/go/v17/arrow/memory"
)

// Vectors writes ids with their vectors as an Arrow IPC file: a column of ids, and one of lists of
// float32 that are all as long.
type Vectors struct {
	to    *ipc.FileWriter
	build *array.RecordBuilder
	rows  int
}

// vectorsAtOnce is how many rows a record batch has, all but the last.
const vectorsAtOnce = 16384

// NewVectors begins a file; id is its first column. Unless that has strings, append each id to IDs, and then call AddVector.
func NewVectors(to io.Writer, id arrow.Field, width int) (*Vectors, error) {
	schema := arrow.NewSchema([]arrow.Field{
		id,
		{Name: "vector", Type: arrow.FixedSizeListOfNonNullable(int32(width), arrow.PrimitiveTypes.Float32)},
	}, nil)
	w, err := NewArrowFile(to, schema)
	if err != nil {
		return nil, err
	}
	return &Vectors{to: w, build: array.NewRecordBuilder(memory.DefaultAllocator, schema)}, nil
}

// NewArrowFile begins an Arrow file on a writer that need not seek, such as a pipe.
func NewArrowFile(to io.Writer, schema *arrow.Schema) (*ipc.FileWriter, error) {
	return ipc.NewFileWriter(&counted{to: to}, ipc.WithSchema(schema))
}

// Add writes one id.
func (v *Vectors) Add(id string, vector []float32) error {
	v.IDs().(*array.StringBuilder).Append(id)
	return v.AddVector(vector)
}

// IDs returns the column of the ids.
func (v *Vectors) IDs() array.Builder { return v.build.Field(0) }

// AddVector writes the vector of the last id.
func (v *Vectors) AddVector(vector []float32) error {
	lists := v.build.Field(1).(*array.FixedSizeListBuilder)
	lists.Append(true)
	lists.ValueBuilder().(*array.Float32Builder).AppendValues(vector, nil)
	if v.rows++; v.rows%vectorsAtOnce == 0 {
		return v.flush()
	}
	return nil
}

func (v *Vectors) flush() error {
	rec := v.build.NewRecord()
	defer rec.Release()
	return v.to.Write(rec)
}

// Close ends the file.
func (v *Vectors) Close() error {
	defer v.build.Release()
	if v.rows%vectorsAtOnce != 0 {
		if err := v.flush(); err != nil {
			return err
		}
	}
	return v.to.Close()
}
