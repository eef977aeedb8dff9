package arrowipc

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/apache/arrow/go/v17/arrow/memory"
	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/worker/dataset/internal/columnstest"
)

// seekBuffer is a file in memory for the writer of files.
type seekBuffer struct{ bytes.Buffer }

func (b *seekBuffer) Seek(off int64, whence int) (int64, error) { return int64(b.Len()), nil }

func writeIPC(t testing.TB, stream bool, parts []arrow.Record, opts ...ipc.Option) []byte {
	t.Helper()
	out := new(seekBuffer)
	opts = append(opts, ipc.WithSchema(parts[0].Schema()))
	var w interface {
		Write(arrow.Record) error
		io.Closer
	} = ipc.NewWriter(out, opts...)
	if !stream {
		var err error
		if w, err = ipc.NewFileWriter(out, opts...); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range parts {
		if err := w.Write(p); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func openBytes(t testing.TB, b []byte) (*File, *bytes.Reader) {
	t.Helper()
	return columnstest.Open(t, Open, b)
}

// readAll reads rows in pieces, with one reader.
func readAll(t testing.TB, f *File, in io.ReaderAt, piece int) [][]string {
	t.Helper()
	r := f.Reader(columnstest.UpTo(f.Schema.NumFields()))
	out := make([][]string, f.Schema.NumFields())
	for row := int64(0); row < f.NumRows(); {
		columns, err := r.Read(in, row, piece)
		if err != nil {
			t.Fatal(err)
		}
		for c, values := range columnstest.Texts(columns) {
			out[c] = append(out[c], values...)
		}
		row += int64(columns[0].Len())
	}
	return out
}

// TestReadsWhatArrowWrites: every type has the values that were written, from any row on,
// in record batches that are read at once and in ones that are not.
func TestReadsWhatArrowWrites(t *testing.T) {
	t.Parallel()
	const rows = 9000
	rec := columnstest.Sample(rows, true)
	want := columnstest.Texts(rec.Columns())
	for name, opts := range map[string][]ipc.Option{"plain": nil, "lz4": {ipc.WithLZ4()}, "zstd": {ipc.WithZstd()}} {
		for _, stream := range []bool{false, true} {
			t.Run(fmt.Sprint(name, stream), func(t *testing.T) {
				t.Parallel()
				f, in := openBytes(t, writeIPC(t, stream, []arrow.Record{rec.NewSlice(0, 500), rec.NewSlice(500, rows)}, opts...))
				if size := f.batches[1].next - f.batches[1].body; size < wholeMax && name == "plain" {
					t.Errorf("the large record batch has %d bytes", size)
				}
				if diff := cmp.Diff(want, readAll(t, f, in, 3001)); diff != "" {
					t.Fatal(diff)
				}
				random := rand.New(rand.NewPCG(3, 3))
				for range 10 {
					lo := random.IntN(rows)
					columns, err := f.Reader([]int{15, 3, 7}).Read(in, int64(lo), 100)
					if err != nil {
						t.Fatal(err)
					}
					hi := lo + columns[0].Len()
					if diff := cmp.Diff([][]string{want[15][lo:hi], want[3][lo:hi], want[7][lo:hi]}, columnstest.Texts(columns)); diff != "" {
						t.Fatalf("from row %d: %s", lo, diff)
					}
				}
			})
		}
	}
}

// dictRecord has a column of indices into words, and a plain one.
func dictRecord(t testing.TB, words string, index ...int32) arrow.Record {
	t.Helper()
	b := array.NewInt32Builder(memory.DefaultAllocator)
	b.AppendValues(index, nil)
	indices := b.NewInt32Array()
	values, _, err := array.FromJSON(memory.DefaultAllocator, arrow.BinaryTypes.String, strings.NewReader(words))
	if err != nil {
		t.Fatal(err)
	}
	typ := &arrow.DictionaryType{IndexType: indices.DataType(), ValueType: values.DataType()}
	sc := arrow.NewSchema([]arrow.Field{{Name: "word", Type: typ, Nullable: true}, {Name: "n", Type: indices.DataType()}}, nil)
	return array.NewRecord(sc, []arrow.Array{array.NewDictionaryArray(typ, indices, values), indices}, int64(len(index)))
}

// TestDictionaries: in a stream a record batch sees the dictionary as it was then,
// replaced or added to.
func TestDictionaries(t *testing.T) {
	t.Parallel()
	parts := []arrow.Record{dictRecord(t, `["a", "b"]`, 1, 0), dictRecord(t, `["a", "b", "c"]`, 2, 1), dictRecord(t, `["x", "y"]`, 0, 1)}
	for _, deltas := range []bool{false, true} {
		f, in := openBytes(t, writeIPC(t, true, parts, ipc.WithDictionaryDeltas(deltas)))
		if diff := cmp.Diff([]string{"b", "a", "c", "b", "x", "y"}, readAll(t, f, in, 10)[0]); diff != "" {
			t.Errorf("deltas %v: %s", deltas, diff)
		}
		got, err := f.Reader([]int{0}).Read(in, 2, 2)
		if err != nil || got[0].Len() != 2 || columnstest.Text(got[0], 0) != "c" {
			t.Errorf("deltas %v: the second record batch alone: %v, %v", deltas, got, err)
		}
	}
}

// TestFileByItsFooter: the parts of a file may stand in any order, and the schema in the
// footer alone.
func TestFileByItsFooter(t *testing.T) {
	t.Parallel()
	b := writeIPC(t, false, []arrow.Record{dictRecord(t, `["a", "b"]`, 1, 0, 1)})
	size := int64(binary.LittleEndian.Uint32(b[len(b)-10:]))
	footer := bytes.Clone(b[int64(len(b))-10-size : len(b)-10])
	root, _ := rootTable(footer)
	out := []byte("ARROW1\x00\x00")
	for _, list := range []int64{3, 2} { // record batches before dictionaries
		pos, n, _ := root.vector(list, 24)
		if n != 1 {
			t.Fatalf("%d blocks", n)
		}
		at := int64(binary.LittleEndian.Uint64(footer[pos:]))
		m, err := readMessage(bytes.NewReader(b), at, int64(len(b)))
		if err != nil {
			t.Fatal(err)
		}
		binary.LittleEndian.PutUint64(footer[pos:], uint64(len(out)))
		out = append(out, b[at:m.next]...)
	}
	out = append(append(out, footer...), b[len(b)-10:]...)
	f, in := openBytes(t, out)
	if diff := cmp.Diff([][]string{{"b", "a", "b"}, {"1", "0", "1"}}, readAll(t, f, in, 10)); diff != "" {
		t.Error(diff)
	}
}

// TestRefused: what cannot be read is named.
func TestRefused(t *testing.T) {
	t.Parallel()
	good := writeIPC(t, true, []arrow.Record{dictRecord(t, `["a"]`, 0)}, ipc.WithDictionaryDeltas(true))
	m, err := readMessage(bytes.NewReader(good), 0, int64(len(good)))
	if err != nil {
		t.Fatal(err)
	}
	// The field for the byte order is absent when it is little-endian; one of the schema's
	// vtable is made to point at a byte that is not 0.
	big := bytes.Clone(good)
	vt := 8 + m.header.vt + 4
	binary.LittleEndian.PutUint16(big[vt:], binary.LittleEndian.Uint16(big[vt+2:]))
	for want, b := range map[string][]byte{
		"big-endian":        big,
		"Feather":           []byte("FEA1 and more"),
		"cut off":           []byte("ARROW1\x00\x00ARROW1"),
		"is empty":          nil,
		"does not begin":    good[m.next:],
		"message at byte 0": []byte("label,f\n1,2\n"),
	} {
		if _, err := Open(bytes.NewReader(b), int64(len(b))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q: error is %v", want, err)
		}
	}
}
