package parquet

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
	"github.com/fathom-train/fathom/worker/dataset/internal/columnstest"
)

// runOf is n equal values of at most eight bits.
func runOf(n int, value byte) []byte { return append(binary.AppendUvarint(nil, uint64(n)<<1), value) }

func withLength(b []byte) []byte { return plainTexts(string(b)) }

// listsOf is a column of lists of sevens with the given lengths.
func listsOf(lengths ...int) handColumn {
	var reps []byte
	all := 0
	for _, n := range lengths {
		reps = slices.Concat(reps, runOf(1, 0), runOf(n-1, 1))
		all += n
	}
	body := slices.Concat(withLength(reps), withLength(runOf(all, 1)), []byte{1}, runOf(all, 0))
	return handColumn{schema: []format.SchemaElement{leafOf("c", format.Int32, format.Repeated)}, dict: plain[int32](7), dictN: 1,
		pages: []handPage{{format.RLEDictionary, int32(all), body, false}}}
}

// steadyDeltas are n numbers with equal steps, in DELTA_BINARY_PACKED.
func steadyDeltas(n int, first, step uint64) []byte {
	const block = 1 << 16
	var b []byte
	for _, v := range []uint64{block, 1, uint64(n), first << 1} {
		b = binary.AppendUvarint(b, v)
	}
	return append(b, slices.Repeat([]byte{byte(step << 1), 0}, (n-2)/block+1)...)
}

type bomb struct {
	file    []byte
	refusal string
}

// bombs are small files that stand for gigabytes.
func bombs(t testing.TB) map[string]bomb {
	numbers := []format.SchemaElement{leafOf("c", format.Int64, format.Required)}
	texts := []format.SchemaElement{leafOf("c", format.ByteArray, format.Required)}
	wide := leafOf("c", format.FixedLenByteArray, format.Optional)
	wide.TypeLength = thrift.New[int32](math.MaxInt32)
	one := []handPage{{format.Plain, 1, plain[int64](1), false}}
	const many, growing = 1 << 28, 1 << 16
	prefixes := slices.Concat(steadyDeltas(growing, 0, 1), steadyDeltas(growing, 1, 0), make([]byte, growing))
	const unpacks = "would unpack to more than"
	return map[string]bomb{
		"a list":       {handFile(t, 3, listsOf(2, 1<<30, 2)), `column "c": row 2: a list has more than 1048576 values`},
		"one too many": {handFile(t, 3, listsOf(2, arrowipc.ListValuesMax+1, 2)), "row 2: a list has more"},
		"a page":       {handFile(t, 1, handColumn{schema: numbers, codec: format.Zstd, pages: one, claimed: math.MaxInt32}), unpacks},
		"a dictionary": {handFile(t, 1, handColumn{schema: numbers, codec: format.Zstd, dict: plain[int64](1), dictN: 1, pages: one, claimed: math.MaxInt32}), unpacks},
		"deltas":       {handFile(t, many, handColumn{schema: numbers, pages: []handPage{{format.DeltaBinaryPacked, many, steadyDeltas(many, 0, 1), false}}}), unpacks},
		"prefixes":     {handFile(t, growing, handColumn{schema: texts, pages: []handPage{{format.DeltaByteArray, growing, prefixes, false}}}), unpacks},
		"wide nulls":   {handFile(t, 9, handColumn{schema: []format.SchemaElement{wide}, pages: []handPage{{format.Plain, 9, withLength(runOf(9, 0)), false}}}), "a row has more than 64 MiB"},
	}
}

func TestSmallFilesAreRefusedBeforeTheyTakeMemory(t *testing.T) {
	for name, b := range bombs(t) {
		f, in := columnstest.Open(t, Open, b.file)
		columnstest.Bounded(t, 64<<20, func() {
			if _, err := f.Reader([]int{0}, true).Read(in, 0, int(min(f.NumRows(), 8192))); err == nil || !strings.Contains(err.Error(), b.refusal) {
				t.Errorf("%s: %v, want %q", name, err, b.refusal)
			}
		})
	}
}

func TestLargeRowsComeInSmallerBatches(t *testing.T) {
	var lengths []int
	for i := range 40 {
		lengths = append(lengths, arrowipc.ListValuesMax-20_000*i)
	}
	f, in := columnstest.Open(t, Open, handFile(t, int64(len(lengths)), listsOf(lengths...)))
	r := f.Reader([]int{0}, true)
	var got []int
	for len(got) < len(lengths) {
		columns, err := r.Read(in, int64(len(got)), len(lengths)-len(got))
		if err != nil {
			t.Fatal(err)
		}
		lists := columns[0].(*array.List)
		if values := lists.ListValues().Len(); values > arrowipc.BatchBytesMax/arrowipc.EntryBytes {
			t.Fatalf("a batch has %d values", values)
		}
		for i := range lists.Len() {
			from, to := lists.ValueOffsets(i)
			got = append(got, int(to-from))
		}
	}
	if !slices.Equal(got, lengths) {
		t.Errorf("the lists have the lengths %v, want %v", got, lengths)
	}
}

func TestSharedTextsCountForEachRow(t *testing.T) {
	const rows, size = 8192, 1 << 20
	c := handColumn{schema: []format.SchemaElement{leafOf("c", format.ByteArray, format.Required)}, dict: withLength(make([]byte, size)), dictN: 1,
		pages: []handPage{{format.RLEDictionary, rows, append([]byte{1}, runOf(rows, 0)...), false}}}
	f, in := columnstest.Open(t, Open, handFile(t, rows, c))
	columns, err := f.Reader([]int{0}, true).Read(in, 0, rows)
	if err != nil || columns[0].Len()*size > arrowipc.BatchBytesMax {
		t.Errorf("the batch is too large, or %v", err)
	}
}
