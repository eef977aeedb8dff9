package parquet

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	pq "github.com/apache/arrow/go/v17/parquet"
	"github.com/apache/arrow/go/v17/parquet/compress"
	"github.com/apache/arrow/go/v17/parquet/pqarrow"
	"github.com/google/go-cmp/cmp"

	"github.com/fathom-train/fathom/worker/dataset/internal/columnstest"
)

// oneEncoder is Arrow's codec for zstd with its shared encoder. Otherwise Arrow makes a new one for each page and
// processor, which takes gigabytes on a large machine.
type oneEncoder struct{ compress.Codec }

func (c oneEncoder) EncodeLevel(dst, src []byte, _ int) []byte { return c.Encode(dst, src) }

func init() {
	codec, err := compress.GetCodec(compress.Codecs.Zstd)
	if err != nil {
		panic(err)
	}
	compress.RegisterCodec(compress.Codecs.Zstd, oneEncoder{codec})
}

func writeSample(t testing.TB, rec arrow.Record, group int64, opts ...pq.WriterProperty) []byte {
	t.Helper()
	var out bytes.Buffer
	w, err := pqarrow.NewFileWriter(rec.Schema(), &out, pq.NewWriterProperties(opts...), pqarrow.DefaultWriterProps())
	if err != nil {
		t.Fatal(err)
	}
	for lo := int64(0); lo < rec.NumRows(); lo += group {
		if err := w.Write(rec.NewSlice(lo, min(lo+group, rec.NumRows()))); err != nil {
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

// TestReadsWhatArrowWrites: in small pages of all kinds, row after row and from
// anywhere, every type has the values that were written.
func TestReadsWhatArrowWrites(t *testing.T) {
	t.Parallel()
	const rows = 2000
	for name, opts := range map[string][]pq.WriterProperty{
		"v1":      {pq.WithDictionaryDefault(true), pq.WithDictionaryPageSizeLimit(2000)},
		"v1plain": {pq.WithDictionaryDefault(false), pq.WithCompression(compress.Codecs.Snappy)},
		"v2":      {pq.WithDataPageVersion(pq.DataPageV2), pq.WithDictionaryDefault(true), pq.WithDictionaryPageSizeLimit(2000), pq.WithCompression(compress.Codecs.Zstd)},
		"v2plain": {pq.WithDataPageVersion(pq.DataPageV2), pq.WithDictionaryDefault(false), pq.WithCompression(compress.Codecs.Gzip)},
		"brotli":  {pq.WithCompression(compress.Codecs.Brotli)},
	} {
		for _, nulls := range []bool{false, true} {
			t.Run(fmt.Sprint(name, nulls), func(t *testing.T) {
				t.Parallel()
				rec := columnstest.Sample(rows, nulls)
				want := columnstest.Texts(rec.Columns())
				f, in := openBytes(t, writeSample(t, rec, 700, append(opts, pq.WithDataPageSize(700), pq.WithBatchSize(50))...))
				r := f.Reader(columnstest.UpTo(len(f.Columns)), true)
				check := func(r *Reader, lo, n int) {
					t.Helper()
					got, err := r.Read(in, int64(lo), n)
					if err != nil {
						t.Fatal(err)
					}
					for c, values := range columnstest.Texts(got) {
						if diff := cmp.Diff(want[c][lo:lo+n], values); diff != "" {
							t.Fatalf("column %d (%s), rows %d to %d: %s", c, columnstest.Types[c], lo, lo+n, diff)
						}
					}
				}
				for lo := 0; lo < rows; lo += 300 {
					check(r, lo, min(300, rows-lo))
				}
				random := rand.New(rand.NewPCG(2, 2))
				for range 8 {
					lo := random.IntN(rows)
					n := random.IntN(min(600, rows-lo)) + 1
					check(r, lo, n)
					check(f.Reader(columnstest.UpTo(len(f.Columns)), true), lo, n)
				}
			})
		}
	}
}
