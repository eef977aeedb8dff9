package predict

import (
	"fmt"
	"io"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset"
)

// A row group ends after so many records, or bytes of values.
const groupRows, groupBytes = 1 << 20, 64 << 20

// columnar writes predictions as a Parquet or Arrow file: the kept columns, the predictions, and perhaps the labels.
type columnar struct {
	file  dataset.RecordWriter
	group *array.RecordBuilder
	head  *model.Head
	kept  *dataset.Copier // nil without such columns
	bytes int
}

func newColumnar(to io.Writer, format string, names []string, numbers int, copier *dataset.Copier, head *model.Head) (_ *columnar, err error) {
	var fields, kept []arrow.Field
	if copier != nil {
		kept = copier.Fields
	}
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			return nil, fault.Input(fmt.Errorf("--keep %s: the output has a column of that name already, and a file of Arrow or Parquet allows only one; leave it out", name))
		}
		f := arrow.Field{Name: name, Type: arrow.BinaryTypes.String, Nullable: true}
		switch task := i - len(kept) - numbers; {
		case i < len(kept):
			f = kept[i]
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
	t := &columnar{head: head, kept: copier, group: array.NewRecordBuilder(memory.DefaultAllocator, schema)}
	t.file, err = newRecordWriter(to, format, schema)
	return t, err
}

func (t *columnar) add(predictions, labels []float32) error {
	columns := t.group.Fields()
	if t.kept != nil {
		n := len(t.kept.Fields)
		size, err := t.kept.Next(columns[:n]...)
		if err != nil {
			return err
		}
		t.bytes, columns = t.bytes+size, columns[n:]
	}
	for i, v := range predictions {
		columns[i].(*array.Float32Builder).Append(v)
	}
	t.bytes += 4 * len(predictions)
	for task, y := range labels {
		to := columns[len(predictions)+task]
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
