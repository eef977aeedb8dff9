package arrowipc

import (
	"encoding/binary"
	"fmt"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/memory"
)

// load returns the rows [lo, hi) of the next field. Bitmaps are cut at whole bytes, so
// what is read begins at a multiple of 8 rows and the result has an offset.
func (r *Reader) load(b *body, n *node, lo, hi int64) (arrow.ArrayData, error) {
	if lo == hi {
		if err := b.skip(n); err != nil {
			return nil, err
		}
		return array.MakeArrayOfNull(memory.DefaultAllocator, n.result, 0).Data(), nil
	}
	rows, nulls, err := b.length()
	if err != nil {
		return nil, err
	}
	if lo < 0 || hi > rows {
		return nil, fmt.Errorf("rows %d to %d of %d", lo, hi, rows)
	}
	f := &field{r: r, body: b, node: n, from: lo &^ 7, to: hi, nulls: nulls}
	switch t := n.typ.(type) {
	case *arrow.NullType:
		return array.NewData(t, int(hi-lo), []*memory.Buffer{nil}, nil, int(hi-lo), 0), nil
	case *arrow.DictionaryType:
		err = f.fixed(t.IndexType.(arrow.FixedWidthDataType).BitWidth())
		if err == nil {
			f.dict, err = r.dictionary(b.in, n)
		}
	case *arrow.BinaryType, *arrow.StringType:
		err = f.texts(4)
	case *arrow.LargeBinaryType, *arrow.LargeStringType:
		err = f.texts(8)
	case *arrow.ListType, *arrow.MapType:
		err = f.lists(4)
	case *arrow.LargeListType:
		err = f.lists(8)
	case *arrow.FixedSizeListType:
		if t.Len() > ListValuesMax {
			return nil, ErrLongList
		}
		if err = f.validity(); err == nil {
			err = f.child(0, f.from*int64(t.Len()), hi*int64(t.Len()))
		}
	case *arrow.StructType:
		err = f.validity()
		for i := range n.children {
			if err == nil && n.children[i].result == nil {
				err = b.skip(&n.children[i])
			} else if err == nil {
				err = f.child(i, f.from, hi)
			}
		}
	case arrow.UnionType:
		return nil, fmt.Errorf("type %s is not supported", t)
	case arrow.FixedWidthDataType:
		if err = f.fixed(t.BitWidth()); err == nil && n.meant != nil {
			err = f.convert()
		}
	default:
		if err := f.whole(); err != nil {
			return nil, err
		}
		return array.NewSliceData(array.NewData(n.result, int(rows), f.buffers, f.children, int(nulls), 0), lo, hi), nil
	}
	if err != nil {
		return nil, err
	}
	count := array.UnknownNullCount
	if nulls == 0 {
		count = 0
	}
	if f.dict != nil {
		return array.NewDataWithDictionary(n.result, int(hi-lo), f.buffers, count, int(lo-f.from), f.dict), nil
	}
	return array.NewData(n.result, int(hi-lo), f.buffers, f.children, count, int(lo-f.from)), nil
}

// field collects the parts of the rows [from, to) of a field.
type field struct {
	r        *Reader
	body     *body
	node     *node
	from, to int64
	nulls    int64
	buffers  []*memory.Buffer
	children []arrow.ArrayData
	dict     *array.Data
}

func (f *field) add(b []byte, err error) error {
	f.buffers = append(f.buffers, memory.NewBufferBytes(b))
	return err
}

// validity reads the bitmap of nulls, which need not be there when there are none.
func (f *field) validity() error {
	if f.nulls == 0 {
		f.buffers = append(f.buffers, nil)
		f.body.buffer++
		return nil
	}
	return f.add(f.body.next(f.from/8, (f.to+7)/8))
}

// fixed reads values of a number of bits.
func (f *field) fixed(bits int) error {
	if bits <= 0 {
		return errMeta
	}
	if err := f.validity(); err != nil {
		return err
	}
	return f.add(f.body.next(f.from*int64(bits)/8, (f.to*int64(bits)+7)/8))
}

// offsets reads where values begin and end, and returns the range they take together.
// What is kept counts from its start.
func (f *field) offsets(width int64, lists bool) (lo, hi int64, err error) {
	if err := f.validity(); err != nil {
		return 0, 0, err
	}
	b, err := f.body.next(f.from*width, (f.to+1)*width)
	if err != nil {
		return 0, 0, err
	}
	at := func(i int64) int64 {
		if width == 4 {
			return int64(int32(binary.LittleEndian.Uint32(b[4*i:])))
		}
		return int64(binary.LittleEndian.Uint64(b[8*i:]))
	}
	lo, hi = at(0), at(0)
	out := make([]byte, len(b))
	for i := range f.to - f.from + 1 {
		if at(i) < hi {
			return 0, 0, fmt.Errorf("value %d ends before it begins", f.from+i)
		}
		if lists && at(i)-hi > ListValuesMax { // before its values are unpacked
			return 0, 0, ErrLongList
		}
		hi = at(i)
		if width == 4 {
			binary.LittleEndian.PutUint32(out[4*i:], uint32(hi-lo))
		} else {
			binary.LittleEndian.PutUint64(out[8*i:], uint64(hi-lo))
		}
	}
	if lo < 0 {
		return 0, 0, errShort
	}
	return lo, hi, f.add(out, nil)
}

func (f *field) texts(width int64) error {
	lo, hi, err := f.offsets(width, false)
	if err != nil {
		return err
	}
	return f.add(f.body.next(lo, hi))
}

func (f *field) lists(width int64) error {
	lo, hi, err := f.offsets(width, true)
	if err != nil {
		return err
	}
	return f.child(0, lo, hi)
}

func (f *field) child(i int, lo, hi int64) error {
	data, err := f.r.load(f.body, &f.node.children[i], lo, hi)
	f.children = append(f.children, data)
	return err
}

// whole is for layouts whose rows are not in a row: views and runs. All
// of the field is read.
func (f *field) whole() (err error) {
	b, n := f.body, f.node
	var count int64
	if isView(n) {
		count, err = b.viewBuffers()
	}
	count += int64(bufferCount(n, b.m.version))
	if n.typ.ID() == arrow.RUN_END_ENCODED {
		f.buffers = append(f.buffers, nil)
	}
	for i := int64(0); i < count && err == nil; i++ {
		if i == 0 && f.nulls == 0 {
			err = f.validity()
		} else {
			err = f.add(b.next(0, -1))
		}
	}
	for i := 0; i < len(n.children) && err == nil; i++ {
		if 16*(b.node+1) > int64(len(b.nodes)) {
			return errMeta
		}
		err = f.child(i, 0, int64(binary.LittleEndian.Uint64(b.nodes[16*b.node:])))
	}
	return err
}
