package parquet

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
	"github.com/apache/arrow/go/v17/parquet/pqarrow"
)

func TestArrowReadsWhatIsWritten(t *testing.T) {
	text, number := arrow.BinaryTypes.String, arrow.PrimitiveTypes.Float64
	s := arrow.NewSchema([]arrow.Field{
		{Name: "score", Type: arrow.PrimitiveTypes.Float32},
		{Name: "label", Type: arrow.PrimitiveTypes.Int8, Nullable: true},
		{Name: "never", Type: text, Nullable: true},
		{Name: "time", Type: arrow.FixedWidthTypes.Timestamp_us, Nullable: true},
		{Name: "a.b", Type: arrow.ListOf(text), Nullable: true},
		{Name: "tags", Type: arrow.ListOf(arrow.StructOf(arrow.Field{Name: "value", Type: text}, arrow.Field{Name: "weight", Type: number})), Nullable: true},
	}, nil)
	rows := strings.Repeat(`{"score": 0.5, "label": -1, "time": "2026-01-02T03:04:05.000006", "a.b": ["x", null, ""], "tags": []},
		{"score": 1, "a.b": [], "tags": [{"value": "é", "weight": 2}, {"value": "b", "weight": 0.1}]},`, 1500)
	want, _, err := array.RecordFromJSON(memory.DefaultAllocator, s, strings.NewReader("["+rows+`{"score": 0}]`))
	if err != nil {
		t.Fatal(err)
	}
	var written bytes.Buffer
	w := NewWriter(&written, s)
	if err := errors.Join(w.Write(want.NewSlice(0, 7)), w.Write(want.NewSlice(7, want.NumRows())), w.Close()); err != nil {
		t.Fatal(err)
	}
	got, err := pqarrow.ReadTable(t.Context(), bytes.NewReader(written.Bytes()), nil, pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
	if err != nil {
		t.Fatal(err)
	}
	for i, column := range want.Columns() {
		if read, err := array.Concatenate(got.Column(i).Data().Chunks(), memory.DefaultAllocator); err != nil || read.String() != column.String() {
			t.Errorf("column %s: read %.200v, want %.200v: %v", s.Field(i).Name, read, column, err)
		}
	}

	_, closed := io.Pipe()
	closed.Close()
	if w := NewWriter(closed, s); !errors.Is(w.Write(want), io.ErrClosedPipe) || !errors.Is(w.Close(), io.ErrClosedPipe) {
		t.Error("a failed write is not reported")
	}
}
