package predict

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
)

func TestVectorsAreReadBack(t *testing.T) {
	const rows = vectorsAtOnce + 3 // two record batches
	var b bytes.Buffer
	w, err := newVectorTable(&b, "arrow", arrow.Field{Name: "page", Type: arrow.BinaryTypes.String}, 2)
	if err != nil {
		t.Fatal(err)
	}
	for i := range rows {
		if err := w.Add(fmt.Sprint("p", i), []float32{float32(i), 0.5}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	r, err := ipc.NewFileReader(bytes.NewReader(b.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for i := range r.NumRecords() {
		rec, err := r.RecordAt(i)
		if err != nil {
			t.Fatal(err)
		}
		vectors := rec.Column(1).(*array.FixedSizeList).ListValues().(*array.Float32)
		for j := range int(rec.NumRows()) {
			if id := rec.Column(0).(*array.String).Value(j); id != fmt.Sprint("p", n) || vectors.Value(2*j) != float32(n) || vectors.Value(2*j+1) != 0.5 {
				t.Fatalf("row %d: %s with %v", n, id, vectors.Value(2*j))
			}
			n++
		}
		rec.Release()
	}
	if n != rows {
		t.Errorf("%d rows, want %d", n, rows)
	}
}
