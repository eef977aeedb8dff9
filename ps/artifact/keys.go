package artifact

import (
	"fmt"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"

	"github.com/fathom-train/fathom/ps/bucket"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// keySchema is that of a file of keys alone.
func keySchema() *arrow.Schema {
	return arrow.NewSchema([]arrow.Field{{Name: keyColumn, Type: arrow.PrimitiveTypes.Uint64}}, nil)
}

// keysAtOnce is how many keys a record batch of such a file has, all but the last.
const keysAtOnce = batchBytes / 8

// keyWriter writes a file of ascending keys.
type keyWriter struct {
	file  *summed
	arrow *ipc.FileWriter
	keys  []uint64
	rows  int64
}

func newKeyWriter(dir string, s table.Schema) (*keyWriter, error) {
	f, err := createSummed(dir, fmt.Sprintf("gone-%04d.arrow", s.ID))
	if err != nil {
		return nil, err
	}
	w := &keyWriter{file: f}
	w.arrow, err = ipc.NewFileWriter(f, ipc.WithSchema(keySchema()))
	return w, err
}

func (w *keyWriter) add(k shard.Key) error {
	w.rows++
	if w.keys = append(w.keys, uint64(k)); len(w.keys) == keysAtOnce {
		return w.flush()
	}
	return nil
}

func (w *keyWriter) flush() error {
	if len(w.keys) == 0 {
		return nil
	}
	keys := array.NewUint64Data(uint64s(w.keys))
	rec := array.NewRecord(keySchema(), []arrow.Array{keys}, int64(len(w.keys)))
	defer rec.Release()
	err := w.arrow.Write(rec)
	w.keys = w.keys[:0]
	return err
}

func (w *keyWriter) finish() (File, error) {
	if err := w.flush(); err != nil {
		return File{}, err
	}
	if err := w.arrow.Close(); err != nil {
		return File{}, err
	}
	return w.file.finish()
}

// readKeys reads the keys that have left a table.
func readKeys(allowlist *bucket.Allowlist, dir string, c TableChanges) (keys []shard.Key, err error) {
	defer recovered(&err)
	f, err := verify(allowlist, dir, c.GoneFile)
	if err != nil {
		return nil, err
	}
	defer f.Close() // read only
	r, err := ipc.NewFileReader(f)
	if err != nil {
		return nil, damaged("%s: %w", c.GoneFile.Name, err)
	}
	if !r.Schema().Equal(keySchema()) {
		return nil, damaged("%s has the columns %s", c.GoneFile.Name, r.Schema())
	}
	for i := range r.NumRecords() {
		rec, err := r.RecordAt(i)
		if err != nil {
			return nil, damaged("%s: %w", c.GoneFile.Name, err)
		}
		for _, k := range rec.Column(0).(*array.Uint64).Uint64Values() {
			keys = append(keys, shard.Key(k))
		}
		rec.Release()
	}
	if int64(len(keys)) != c.Gone {
		return nil, damaged("%s has %d keys, the manifest says %d", c.GoneFile.Name, len(keys), c.Gone)
	}
	return keys, nil
}
