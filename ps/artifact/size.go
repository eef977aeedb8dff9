package artifact

import (
	"io"
	"slices"

	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/shard"
)

// WithRows returns the manifest of a whole artifact as it would be if its tables had other numbers of rows. Only the checksums
// are not right.
func (m *Manifest) WithRows(rows []int64) (*Manifest, error) {
	with := *m
	with.Tables = slices.Clone(m.Tables)
	for i, n := range rows {
		t, precision := &with.Tables[i], m.PrecisionOf(i)
		if n == t.Rows {
			continue
		}
		t.Rows, t.Parameters, t.Bytes = n, n*int64(t.Schema.Width()), n*rowBytes(t.Schema, precision)
		// Each full batch beyond the first adds as much as the second.
		most := int64(batchRows(t.Schema.Width()))
		more := max(0, n/most-1)
		var ends, sizes [3]int64
		for at, rows := range []int64{n - more*most, most, 2 * most} {
			var err error
			if ends[at], sizes[at], err = measure(t.Schema, precision, rows); err != nil {
				return nil, err
			}
		}
		t.File.Bytes, t.File.Index = sizes[0]+more*(sizes[2]-sizes[1]), Index{}
		if end := ends[0] + more*(ends[2]-ends[1]); end >= indexedBytes {
			t.File.Index = Index{end, indexSize((n+most-1)/most, end), t.File.SHA256}
			t.File.Bytes += t.File.Index.Bytes
		}
	}
	return &with, nil
}

// measure returns where the record batches of a file end, and its size without an index.
func measure(s table.Schema, precision string, rows int64) (end, size int64, err error) {
	w, err := writeTableTo(&summed{to: io.Discard}, s, precision)
	row := make([]float32, s.Width())
	for k := int64(0); k < rows && err == nil; k++ {
		err = w.add(shard.Key(k), row)
	}
	if err == nil {
		err = w.flush()
	}
	if err != nil {
		return 0, 0, err
	}
	end = w.file.n
	err = w.arrow.Close()
	return end, w.file.n, err
}
