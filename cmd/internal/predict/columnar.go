package predict

import (
	"fmt"
	"io"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/fault"
	"github.com/fathom-train/fathom/worker/dataset"
)

// A row group ends after so many records, or bytes of values.
const groupRows, groupBytes = 1 << 20, 64 << 20

// columnar writes predictions as a Parquet or Arrow file: the kept columns, the predictions, and perhaps the labels.
type columnar struct {
	batches
	head  *model.Head
	kept  *dataset.Copier // nil without such columns
	bytes int
}

func newColumnar(to io.Writer, format string, names []string, numbers int, copier *dataset.Copier, head *model.Head) (*columnar, error) {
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
	b, err := newBatches(to, format, fields)
	return &columnar{batches: b, head: head, kept: copier}, err
}

func (t *columnar) add(predictions, labels []float32) error {
	columns := t.Fields()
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
	t.bytes = 0
	return t.flush()
}
