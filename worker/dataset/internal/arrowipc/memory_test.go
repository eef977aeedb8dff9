package arrowipc

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/worker/dataset/internal/columnstest"
)

func fileOf(t testing.TB, a arrow.Array, opts ...ipc.Option) []byte {
	schema := arrow.NewSchema([]arrow.Field{{Name: "c", Type: a.DataType(), Nullable: true}}, nil)
	return writeIPC(t, true, []arrow.Record{array.NewRecord(schema, []arrow.Array{a}, int64(a.Len()))}, opts...)
}

// arrayOf is a column without nulls whose buffers are the numbers.
func arrayOf(typ arrow.DataType, n int, child arrow.Array, numbers ...[]int32) arrow.Array {
	buffers := []*memory.Buffer{nil}
	for _, some := range numbers {
		buffers = append(buffers, memory.NewBufferBytes(arrow.Int32Traits.CastToBytes(some)))
	}
	var children []arrow.ArrayData
	if child != nil {
		children = append(children, child.Data())
	}
	return array.MakeFromData(array.NewData(typ, n, buffers, children, 0, 0))
}

func int32s(numbers ...int32) arrow.Array {
	return arrayOf(arrow.PrimitiveTypes.Int32, len(numbers), nil, numbers)
}

type bomb struct {
	file    []byte
	refusal string
}

// bombs are small files that stand for gigabytes.
func bombs(t testing.TB) map[string]bomb {
	const many, long = 1 << 30, "a list has more than 1048576 values"
	nulls := array.NewNull(many)
	runs := array.NewRunEndEncodedArray(int32s(many), int32s(7), many, 0)
	const zeros = 12345
	size := func(n uint64) []byte { return append(binary.LittleEndian.AppendUint64(nil, n), 0x28, 0xb5) }
	packed := fileOf(t, int32s(make([]int32, zeros)...), ipc.WithZstd())
	return map[string]bomb{
		"a list":       {fileOf(t, arrayOf(arrow.ListOf(arrow.Null), 2, nulls, []int32{0, 1, many})), long},
		"a run":        {fileOf(t, arrayOf(arrow.ListOf(runs.DataType()), 1, runs, []int32{0, many})), long},
		"a fixed list": {fileOf(t, arrayOf(arrow.FixedSizeListOf(many, arrow.Null), 1, nulls)), long},
		"a view":       {fileOf(t, arrayOf(arrow.ListViewOf(arrow.Null), 1, nulls, []int32{0}, []int32{many})), long},
		"a buffer":     {bytes.Replace(packed, size(4*zeros), size(4*many), 1), "would unpack to more than"},
	}
}

func TestSmallFilesAreRefusedBeforeTheyTakeMemory(t *testing.T) {
	for name, b := range bombs(t) {
		f, in := openBytes(t, b.file)
		columnstest.Bounded(t, 16<<20, func() {
			if _, err := f.Reader([]int{0}).Read(in, 0, 8192); err == nil || !strings.Contains(err.Error(), b.refusal) {
				t.Errorf("%s: %v, want %q", name, err, b.refusal)
			}
		})
	}
}

func TestSharedValuesCountForEachRow(t *testing.T) {
	t.Parallel()
	const rows, size = 1000, 1 << 20
	texts := array.NewStringBuilder(memory.DefaultAllocator)
	texts.Append(strings.Repeat("x", size))
	text := texts.NewArray()
	zeros := make([]int32, rows)
	for name, a := range map[string]arrow.Array{
		"dictionary": array.NewDictionaryArray(&arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int32, ValueType: text.DataType()}, int32s(zeros...), text),
		"runs":       array.NewRunEndEncodedArray(int32s(rows), text, rows, 0),
		"views":      arrayOf(arrow.ListViewOf(text.DataType()), rows, text, zeros, slices.Repeat([]int32{1}, rows)),
	} {
		f, in := openBytes(t, fileOf(t, a))
		r := f.Reader([]int{0})
		for row := 0; row < rows; {
			columns, err := r.Read(in, int64(row), rows)
			if err != nil || columns[0].Len()*size > BatchBytesMax {
				t.Fatalf("%s: the batch at row %d is too large, or %v", name, row, err)
			}
			row += columns[0].Len()
		}
	}
}

func TestOnlyTheCurrentRecordBatchCountsAgainstTheBudget(t *testing.T) {
	t.Parallel()
	const batches, rows = 20, 10_000
	zeros := int32s(make([]int32, rows)...)
	batch := array.NewRecord(arrow.NewSchema([]arrow.Field{{Name: "c", Type: zeros.DataType()}}, nil), []arrow.Array{zeros}, rows)
	f, in := openBytes(t, writeIPC(t, true, slices.Repeat([]arrow.Record{batch}, batches), ipc.WithZstd()))
	r := f.Reader([]int{0})
	r.budget.heldMax = 2 * rows * int64(arrow.Int32SizeBytes)
	for b := range int64(batches) {
		if _, err := r.Read(in, b*rows, rows); err != nil {
			t.Fatalf("batch %d: %v", b, err)
		}
	}
}
