package arrowipc

import (
	"bytes"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/ipc"

	"github.com/fathom-train/fathom/worker/dataset/internal/columnstest"
)

// samples are files to damage.
func samples(t testing.TB) [][]byte {
	return [][]byte{
		columnstest.Written(t, "polars.arrow"),
		columnstest.Written(t, "duckdb.arrow"),
		writeIPC(t, false, []arrow.Record{columnstest.Sample(20, true)}),
		writeIPC(t, true, []arrow.Record{columnstest.Sample(20, true)}, ipc.WithLZ4()),
		writeIPC(t, true, []arrow.Record{dictRecord(t, `["a", "b"]`, 1, 0), dictRecord(t, `["a", "b", "c"]`, 2)}, ipc.WithDictionaryDeltas(true)),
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
	columnstest.Damage(t, samples(t), 60, readDamaged)
}

// readBytesMax counts garbage too.
const readBytesMax = 1 << 30

func readDamaged(t *testing.T, b []byte) {
	in := bytes.NewReader(b)
	var file *File
	var err error
	columnstest.Bounded(t, readBytesMax, func() { file, err = Open(in, int64(len(b))) })
	if err != nil || file.NumRows() == 0 {
		return
	}
	file.Extensions = true
	for c := range file.Columns {
		for _, row := range []int64{0, file.NumRows() / 2} {
			columnstest.Bounded(t, readBytesMax, func() {
				if columns, err := file.Reader([]int{c}).Read(in, row, 8192); err == nil && columns[0].Len() == 0 {
					t.Fatal("no rows")
				}
			})
		}
	}
}
