package parquet

import (
	"bytes"
	"testing"

	"github.com/apache/arrow/go/v17/parquet"
	"github.com/parquet-go/parquet-go/format"

	"github.com/fathom-train/fathom/worker/dataset/internal/columnstest"
)

// samples are files to damage.
func samples(t testing.TB) [][]byte {
	c := handColumn{schema: []format.SchemaElement{leafOf("c", format.Int32, format.Required)}, pages: []handPage{{format.Plain, 2, plain[int32](1, 2), false}}}
	return [][]byte{
		columnstest.Written(t, "pyarrow-deltas.parquet"),

		writeSample(t, columnstest.Sample(40, true), 30, parquet.WithDataPageSize(100), parquet.WithBatchSize(10)),
		writeSample(t, columnstest.Sample(40, false), 30, parquet.WithDataPageVersion(parquet.DataPageV2), parquet.WithDictionaryDefault(false)),
		handFile(t, 2, c),
	}
}

// FuzzFile: whatever the bytes, a file is read or refused, within bounded memory.
func FuzzFile(f *testing.F) {
	for _, b := range samples(f) {
		f.Add(b)
	}
	for _, bomb := range bombs(f) {
		f.Add(bomb.file)
	}
	f.Fuzz(readDamaged)
}

// TestDamagedBytes is a little of FuzzFile that runs every time.
func TestDamagedBytes(t *testing.T) {
	columnstest.Damage(t, samples(t), 300, readDamaged)
}

// readBytesMax counts garbage too.
const readBytesMax = 1 << 30

func readDamaged(t *testing.T, b []byte) {
	in := bytes.NewReader(b)
	var file *File
	var err error
	columnstest.Bounded(t, readBytesMax, func() {
		if file, err = Open(in, int64(len(b))); err == nil {
			file.UseWriterTypes()
		}
	})
	if err != nil {
		return
	}
	for c := range file.Columns {
		if file.Columns[c].Unsupported != "" || file.NumRows() == 0 {
			continue
		}
		r := file.Reader([]int{c}, true)
		for _, row := range []int64{0, file.NumRows() / 2} {
			n := int(min(file.NumRows()-row, 8192))
			columnstest.Bounded(t, readBytesMax, func() {
				if columns, err := r.Read(in, row, n); err == nil && (columns[0].Len() == 0 || columns[0].Len() > n) {
					t.Fatalf("%d rows of %d", columns[0].Len(), n)
				}
			})
		}
	}
}
