package predict

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/cmd/internal/platform/fault"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/ps/export"
	"github.com/fathom-train/fathom/worker/dataset"
)

// A row group ends after so many records, or bytes of values.
const groupRows, groupBytes = 1 << 20, 64 << 20

// columnar writes predictions as a Parquet or Arrow file: the kept columns as text, the predictions, and perhaps the labels.
type columnar struct {
	file  dataset.RecordWriter
	group *array.RecordBuilder
	head  *model.Head
	bytes int
}

func newColumnar(to io.Writer, format string, names []string, kept int, head *model.Head) (_ *columnar, err error) {
	var fields []arrow.Field
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			return nil, fault.Input(fmt.Errorf("--keep %s: the output has a column of that name already, and a file of Arrow or Parquet allows only one; leave it out", name))
		}
		f := arrow.Field{Name: name, Type: arrow.BinaryTypes.String, Nullable: true}
		switch task := i - kept - head.Width; {
		case i < kept:
		case task < 0:
			f.Type, f.Nullable = arrow.PrimitiveTypes.Float32, false
		case head.Outputs[task].Type == model.Binary:
			f.Type = arrow.PrimitiveTypes.Int8
		case len(head.Outputs[task].Classes) == 0:
			f.Type = arrow.PrimitiveTypes.Float32
		}
		fields = append(fields, f)
	}
	schema := arrow.NewSchema(fields, nil)
	t := &columnar{head: head, group: array.NewRecordBuilder(memory.DefaultAllocator, schema)}
	if format == "arrow" {
		t.file, err = export.NewArrowFile(to, schema)
	} else {
		t.file = dataset.NewParquetFile(to, schema)
	}
	return t, err
}

func (t *columnar) add(kept []string, predictions, labels []float32) error {
	columns := t.group.Fields()
	for i, v := range kept {
		if t.bytes += len(v); v == "" {
			columns[i].AppendNull()
		} else {
			columns[i].(*array.StringBuilder).Append(strings.ToValidUTF8(v, "\uFFFD")) // readers refuse other text
		}
	}
	for i, v := range predictions {
		columns[len(kept)+i].(*array.Float32Builder).Append(v)
	}
	t.bytes += 4 * len(predictions)
	for task, y := range labels {
		to := columns[len(kept)+len(predictions)+task]
		if y != y {
			to.AppendNull()
			continue
		}
		switch to := to.(type) {
		case *array.Int8Builder:
			to.Append(int8(y))
		case *array.Float32Builder:
			to.Append(y)
		case *array.StringBuilder:
			to.Append(t.head.Outputs[task].Classes[int(y)])
		}
	}
	if columns[0].Len() < groupRows && t.bytes < groupBytes {
		return nil
	}
	return t.flush()
}

func (t *columnar) flush() error {
	rec := t.group.NewRecord()
	defer rec.Release()
	if t.bytes = 0; rec.NumRows() == 0 {
		return nil
	}
	return t.file.Write(rec)
}

func (t *columnar) close() error {
	if err := t.flush(); err != nil {
		return err
	}
	return t.file.Close()
}
