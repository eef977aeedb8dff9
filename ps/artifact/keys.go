package artifact

import (
	"fmt"
	"io"
	"slices"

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

// writeKeys writes the ascending keys that have left a table.
func writeKeys(dir string, s table.Schema, keys []shard.Key) (File, error) {
	return createWith(dir, fmt.Sprintf("gone-%04d.arrow", s.ID), func(to io.Writer) error {
		w, err := NewArrowFile(to, keySchema())
		if err != nil {
			return err
		}
		for some := range slices.Chunk(keys, keysAtOnce) {
			rec := array.NewRecord(keySchema(), []arrow.Array{keyArray(some)}, int64(len(some)))
			err := w.Write(rec)
			rec.Release()
			if err != nil {
				return err
			}
		}
		return w.Close()
	})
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
