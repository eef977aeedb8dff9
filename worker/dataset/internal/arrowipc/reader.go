package arrowipc

import (
	"fmt"
	"io"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
)

// Reader reads rows of some columns. It is for one goroutine, and keeps dictionaries and
// what it had to decompress of the record batch it is in. Between reads it holds memory,
// but not the file.
type Reader struct {
	f       *File
	columns []int
	nodes   []node // of the columns
	batch   int
	body    *body
	dicts   map[int64]dictionary
}

// dictionary is a dictionary as it was made of the batches from first to last.
type dictionary struct {
	first, last int64
	data        *array.Data
}

// Reader returns a reader of the columns with these numbers.
func (f *File) Reader(columns []int) *Reader {
	r := &Reader{f: f, columns: columns, batch: -1, dicts: make(map[int64]dictionary)}
	for _, c := range columns {
		path := f.Columns[c].path
		r.nodes = append(r.nodes, f.fields[path[0]].project(path[1:], f.Extensions))
	}
	return r
}

// Read returns rows from row on, as a column each: n, or those up to the end of the
// record batch. The file must have the row.
func (r *Reader) Read(in io.ReaderAt, row int64, n int) ([]arrow.Array, error) {
	b := r.f.batchOf(row)
	m := &r.f.batches[b]
	columns, err := r.read(in, b, row-r.f.starts[b], min(row+int64(n), r.f.starts[b+1])-r.f.starts[b])
	if err != nil {
		return nil, fmt.Errorf("record batch at byte %d: %w", m.at, err)
	}
	return columns, nil
}

func (r *Reader) read(in io.ReaderAt, b int, lo, hi int64) ([]arrow.Array, error) {
	if r.batch != b {
		body, err := openBody(in, &r.f.batches[b])
		if err != nil {
			return nil, err
		}
		if err := body.place(r.f.fields); err != nil {
			return nil, err
		}
		r.body, r.batch = body, b
	}
	r.body.in = in
	out := make([]arrow.Array, len(r.columns))
	for i, c := range r.columns {
		r.body.cursor = r.body.columns[r.f.Columns[c].path[0]]
		data, err := r.load(r.body, &r.nodes[i], lo, hi)
		if err != nil {
			return nil, fmt.Errorf("column %q: %w", r.f.Columns[c].Name, err)
		}
		out[i] = array.MakeFromData(data)
	}
	return out, nil
}

// dictionary returns the values of a dictionary as the current record batch sees it.
func (r *Reader) dictionary(in io.ReaderAt, n *node) (*array.Data, error) {
	parts := r.f.dictionary(n.id, &r.f.batches[r.batch])
	if len(parts) == 0 {
		return nil, fmt.Errorf("dictionary %d is not there", n.id)
	}
	first, last := parts[0].at, parts[len(parts)-1].at
	if d, ok := r.dicts[n.id]; ok && d.first == first && d.last == last {
		return d.data, nil
	}
	all := make([]arrow.Array, len(parts))
	for i := range parts {
		body, err := openBody(in, &parts[i])
		if err != nil {
			return nil, err
		}
		data, err := r.load(body, &n.children[0], 0, parts[i].rows)
		if err != nil {
			return nil, fmt.Errorf("dictionary at byte %d: %w", parts[i].at, err)
		}
		all[i] = array.MakeFromData(data)
	}
	whole := all[0]
	if len(all) > 1 {
		var err error
		if whole, err = array.Concatenate(all, memory.DefaultAllocator); err != nil {
			return nil, err
		}
	}
	d := dictionary{first, last, whole.Data().(*array.Data)}
	r.dicts[n.id] = d
	return d.data, nil
}
