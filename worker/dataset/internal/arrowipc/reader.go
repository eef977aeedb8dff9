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
	// largest has the result of largestOf for each of dicts.
	largest map[arrow.ArrayData]int64
	budget  *Budget
}

// dictionary is a dictionary as it was made of the batches from first to last.
type dictionary struct {
	first, last int64
	data        *array.Data
	held        int64
}

// Reader returns a reader of the columns with these numbers.
func (f *File) Reader(columns []int) *Reader {
	r := &Reader{f: f, columns: columns, batch: -1, dicts: make(map[int64]dictionary), largest: map[arrow.ArrayData]int64{}, budget: NewBudget(f.size)}
	for _, c := range columns {
		path := f.Columns[c].path
		r.nodes = append(r.nodes, f.fields[path[0]].project(path[1:], f.Extensions))
	}
	return r
}

// Read returns rows from row on, as a column each: n, or fewer if the record batch ends or the rows are large.
// The file must have the row.
func (r *Reader) Read(in io.ReaderAt, row int64, n int) ([]arrow.Array, error) {
	b := r.f.GroupOf(row)
	m := &r.f.batches[b]
	lo := row - r.f.Starts[b]
	rowBytes := max(1, (m.next-m.body)/m.rows)
	n = int(min(int64(n), m.rows-lo, max(1, BatchBytesMax/rowBytes)))
	columns, err := r.budget.Fit(n, func(n int) ([]arrow.Array, error) { return r.read(in, b, lo, lo+int64(n)) })
	if err != nil {
		return nil, fmt.Errorf("record batch at byte %d: %w", m.at, err)
	}
	return columns, nil
}

func (r *Reader) read(in io.ReaderAt, b int, lo, hi int64) ([]arrow.Array, error) {
	if r.batch != b {
		body, err := openBody(in, &r.f.batches[b], r.budget)
		if err != nil {
			return nil, err
		}
		if err := body.place(r.f.fields); err != nil {
			return nil, err
		}
		if r.body != nil {
			r.budget.release(&r.body.held)
		}
		r.body, r.batch = body, b
	}
	r.body.in = in
	out := make([]arrow.Array, len(r.columns))
	for i, c := range r.columns {
		r.body.cursor = r.body.columns[r.f.Columns[c].path[0]]
		var err error
		if out[i], err = r.column(&r.nodes[i], lo, hi); err != nil {
			return nil, fmt.Errorf("column %q: %w", r.f.Columns[c].Name, err)
		}
	}
	return out, nil
}

// column returns the rows [lo, hi) of the next field, and counts them against the budget.
func (r *Reader) column(n *node, lo, hi int64) (_ arrow.Array, err error) {
	defer func() {
		if p := recover(); p != nil { // the library does not check offsets and indices
			err = fmt.Errorf("it is damaged: %v", p)
		}
	}()
	data, err := r.load(r.body, n, lo, hi)
	if err != nil {
		return nil, err
	}
	a := array.MakeFromData(data)
	size, err := r.sizeOf(a, 0, a.Len())
	if err != nil {
		return nil, err
	}
	return a, r.budget.Spend(size)
}

// dictionary returns the values of a dictionary as the current record batch sees it.
func (r *Reader) dictionary(in io.ReaderAt, n *node) (*array.Data, error) {
	parts := r.f.dictionary(n.id, &r.f.batches[r.batch])
	if len(parts) == 0 {
		return nil, fmt.Errorf("dictionary %d is not there", n.id)
	}
	first, last := parts[0].at, parts[len(parts)-1].at
	d, ok := r.dicts[n.id]
	if ok && d.first == first && d.last == last {
		return d.data, nil
	}
	r.budget.release(&d.held)
	delete(r.largest, d.data)
	delete(r.dicts, n.id)
	all := make([]arrow.Array, len(parts))
	for i := range parts {
		// A footer may list one part many times. A part without bytes may have any number of rows.
		if err := r.budget.Hold(&d.held, d.held+parts[i].next-parts[i].at+int64(min(uint64(parts[i].rows), 1<<48))); err != nil {
			return nil, err
		}
		body, err := openBody(in, &parts[i], r.budget)
		if err != nil {
			return nil, err
		}
		data, err := r.load(body, &n.children[0], 0, parts[i].rows)
		if err != nil {
			return nil, fmt.Errorf("dictionary at byte %d: %w", parts[i].at, err)
		}
		all[i] = array.MakeFromData(data)
		d.held += body.held
	}
	whole := all[0]
	if len(all) > 1 {
		var err error
		if whole, err = array.Concatenate(all, memory.DefaultAllocator); err != nil {
			return nil, err
		}
	}
	d.first, d.last, d.data = first, last, whole.Data().(*array.Data)
	r.dicts[n.id] = d
	var err error
	r.largest[d.data], err = r.largestOf(whole)
	return d.data, err
}
