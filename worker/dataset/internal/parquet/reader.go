package parquet

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/bitutil"
	"github.com/apache/arrow/go/v17/arrow/memory"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/worker/dataset/internal/arrowipc"
)

// Reader reads rows of some columns. It is for one goroutine, and remembers the pages it
// is in: reading on costs least. Between reads it holds memory, but not the file.
type Reader struct {
	// Distant says that reads take long, so that the columns are read side by side.
	Distant bool
	f       *File
	columns []columnReader
	// texts says that the 16 bytes of a UUID are read as its text.
	texts  bool
	budget *arrowipc.Budget
}

type columnReader struct {
	*Column
	leaves []*leafReader
}

// Reader returns a reader of the columns with these numbers. uuids says that UUIDs are
// text, not the 16 bytes they are stored as.
func (f *File) Reader(columns []int, uuids bool) *Reader {
	r := &Reader{f: f, texts: uuids, columns: make([]columnReader, len(columns)), budget: arrowipc.NewBudget(f.end)}
	for i, c := range columns {
		r.columns[i].Column = &f.Columns[c]
		for l := range f.Columns[c].leaves {
			leaf := &leafReader{f: f, leaf: &f.Columns[c].leaves[l], group: -1, budget: r.budget, mem: scratch{budget: r.budget}}
			r.columns[i].leaves = append(r.columns[i].leaves, leaf)
		}
	}
	return r
}

// Read returns n rows from row on, which the file must have, as a column each, or fewer if the rows are large. These are
// valid until the next call; dictionaries stay as they are.
func (r *Reader) Read(in io.ReaderAt, row int64, n int) ([]arrow.Array, error) {
	return r.ReadSpans(in, Span{row, n})
}

// Span is a range of the rows of a file.
type Span struct {
	First int64
	Rows  int
}

// ReadSpans is Read for several ranges, without the rows between them.
func (r *Reader) ReadSpans(in io.ReaderAt, spans ...Span) ([]arrow.Array, error) {
	all := 0
	for _, s := range spans {
		all += s.Rows
	}
	return r.budget.Fit(all, func(n int) ([]arrow.Array, error) { return r.read(in, firstRows(spans, n)) })
}

// firstRows returns the spans of the first n rows.
func firstRows(spans []Span, n int) (first []Span) {
	for i := 0; n > 0; i++ {
		first = append(first, Span{spans[i].First, min(n, spans[i].Rows)})
		n -= spans[i].Rows
	}
	return first
}

func (r *Reader) read(in io.ReaderAt, spans []Span) ([]arrow.Array, error) {
	group := r.f.GroupOf(spans[0].First)
	return parallel.Map(len(r.columns), either(r.Distant, columnsAtOnce, 1), func(i int) (_ arrow.Array, err error) {
		c := &r.columns[i]
		defer func() {
			if p := recover(); p != nil { // the caller cannot catch that of another goroutine
				err = fmt.Errorf("it is damaged: %v", p)
			}
			if err != nil {
				err = fmt.Errorf("row group %d, column %q: %w", max(c.leaves[0].group, group), c.Name, err)
				for _, l := range c.leaves {
					l.group = -1 // it has stopped within a page
				}
			}
		}()
		return c.read(in, spans, r.texts)
	})
}

// columnsAtOnce bounds the requests of a distant reader.
const columnsAtOnce = 8

func (c *columnReader) read(in io.ReaderAt, spans []Span, uuids bool) (arrow.Array, error) {
	for _, l := range c.leaves {
		l.in.in = in
		l.begin()
		read := l.readFlat
		if c.list {
			read = l.readList
		}
		for _, s := range spans {
			group := l.f.GroupOf(s.First)
			if err := l.seek(group, s.First-l.f.Starts[group]); err != nil {
				return nil, err
			}
			if err := read(s.Rows); err != nil {
				return nil, err
			}
		}
	}
	first := c.leaves[0]
	values, err := first.array(uuids, true)
	if err != nil || !c.list {
		return values, err
	}
	if len(c.leaves) == 2 {
		second, err := c.leaves[1].array(uuids, false)
		if err != nil {
			return nil, err
		}
		if second.Len() != values.Len() {
			return nil, fmt.Errorf("%d first and %d second values", values.Len(), second.Len())
		}
		if values, err = array.NewStructArray([]arrow.Array{values, second}, []string{first.leaf.name, c.leaves[1].leaf.name}); err != nil {
			return nil, err
		}
	}
	first.out.offsets = append(first.out.offsets, int32(first.out.n))
	nulls := bytes.Count(first.out.lists, []byte{0})
	return newArray(arrow.ListOf(values.DataType()), len(first.out.lists), nulls, pack(first.out.lists), [][]byte{arrow.Int32Traits.CastToBytes(first.out.offsets)}, values.Data()), nil
}

// array returns the output as a column: a dictionary where that is allowed and smaller.
func (r *leafReader) array(uuids, dictionary bool) (arrow.Array, error) {
	o := &r.out
	if r.leaf.kind == kindNull {
		return array.MakeArrayOfNull(memory.DefaultAllocator, arrow.PrimitiveTypes.Float64, o.n), nil
	}
	var valid []byte
	if o.nulls > 0 {
		valid = pack(o.present)
	}
	if dictionary && o.mode == outputIndex && o.dict.n <= o.n {
		if err := r.budget.Spend(o.dict.sizeOf(o.index)); err != nil { // a consumer may write them out
			return nil, err
		}
		if o.dict.array == nil {
			a, err := r.leaf.array(&o.dict.values, o.dict.n, 0, nil, uuids)
			if err != nil {
				return nil, err
			}
			o.dict.array = a
		}
		values := o.dict.array
		index := newArray(arrow.PrimitiveTypes.Int32, o.n, o.nulls, valid, [][]byte{arrow.Int32Traits.CastToBytes(o.index)})
		return array.NewDictionaryArray(&arrow.DictionaryType{IndexType: index.DataType(), ValueType: values.DataType()}, index, values), nil
	}
	if err := r.toPlain(o.n); err != nil {
		return nil, err
	}
	return r.leaf.array(&o.plain, o.n, o.nulls, valid, uuids)
}

// newArray makes a column of the memory given.
func newArray(typ arrow.DataType, n, nulls int, valid []byte, buffers [][]byte, children ...arrow.ArrayData) arrow.Array {
	all := []*memory.Buffer{nil}
	if nulls > 0 {
		all[0] = memory.NewBufferBytes(valid)
	}
	for _, b := range buffers {
		all = append(all, memory.NewBufferBytes(b))
	}
	return array.MakeFromData(array.NewData(typ, n, all, children, nulls, 0))
}

// pack makes a bitmap of bytes that are 0 or 1.
func pack(b []uint8) []byte {
	out := make([]byte, bitutil.BytesForBits(int64(len(b))))
	whole := len(b) &^ 7
	for i := 0; i < whole; i += 8 { // the product has the lowest bits of eight bytes in its highest one
		out[i>>3] = byte(binary.LittleEndian.Uint64(b[i:]) * 0x0102040810204080 >> 56)
	}
	for i := whole; i < len(b); i++ {
		out[i>>3] |= b[i] << (i & 7)
	}
	return out
}
