package arrowipc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// cursor counts field nodes, buffers, and columns of views.
type cursor struct{ node, buffer, view int64 }

// body is the body of a record batch or dictionary, with what its header says.
type body struct {
	in      io.ReaderAt
	m       message
	nodes   []byte // of 16 bytes: length, number of nulls
	buffers []byte // of 16 bytes: offset, length
	views   []byte // of 8 bytes: number of data buffers
	codec   int    // -1 for none
	// whole is the body when it is small, plain has the buffers that were decompressed or
	// read in full.
	whole []byte
	plain map[int64][]byte
	// held is the claim of plain on the budget.
	budget *Budget
	held   int64

	cursor
	columns []cursor
}

const (
	codecNone = -1
	codecLZ4  = 0
	codecZstd = 1

	// wholeMax is up to what size a body is read at once.
	wholeMax = 1 << 20
)

func openBody(in io.ReaderAt, known *message, budget *Budget) (*body, error) {
	m, err := readMessage(in, known.at, known.next)
	if err != nil {
		return nil, err
	}
	b := &body{in: in, m: m, codec: codecNone, plain: make(map[int64][]byte), budget: budget}
	ok := true
	vector := func(i, width int64) []byte {
		pos, n, there := m.header.vector(i, width)
		if ok = ok && there; !ok {
			return nil
		}
		return m.meta[pos : pos+n*width]
	}
	b.nodes, b.buffers, b.views = vector(1, 16), vector(2, 16), vector(4, 8)
	if !ok {
		return nil, errMeta
	}
	if compression, ok := m.header.table(3); ok {
		b.codec = int(compression.number(0, 1))
	}
	if size := m.next - m.body; size <= wholeMax {
		b.whole = make([]byte, size)
		return b, ReadAt(in, b.whole, m.body)
	}
	return b, nil
}

// place finds where each column begins.
func (b *body) place(fields []node) error {
	for i := range fields {
		b.columns = append(b.columns, b.cursor)
		if err := b.skip(&fields[i]); err != nil {
			return err
		}
	}
	return nil
}

// skip goes to the next field.
func (b *body) skip(n *node) error {
	b.node++
	b.buffer += int64(bufferCount(n, b.m.version))
	if isView(n) {
		more, err := b.viewBuffers()
		if err != nil {
			return err
		}
		b.buffer += more
	}
	if n.id >= 0 {
		return nil // the children are in the dictionary
	}
	for i := range n.children {
		if err := b.skip(&n.children[i]); err != nil {
			return err
		}
	}
	return nil
}

func isView(n *node) bool {
	_, ok := n.typ.(arrow.BinaryViewDataType)
	return ok
}

// viewBuffers returns how many buffers hold the long values of a column of views.
func (b *body) viewBuffers() (int64, error) {
	if 8*(b.view+1) > int64(len(b.views)) {
		return 0, errMeta
	}
	n := int64(binary.LittleEndian.Uint64(b.views[8*b.view:]))
	b.view++
	if n < 0 || n > int64(len(b.buffers))/16 {
		return 0, errMeta
	}
	return n, nil
}

// bufferCount returns how many buffers a field has of its own.
func bufferCount(n *node, version int16) int {
	switch n.typ.ID() {
	case arrow.NULL, arrow.RUN_END_ENCODED:
		return 0
	case arrow.SPARSE_UNION, arrow.DENSE_UNION:
		count := len(n.typ.Layout().Buffers)
		if version < 4 { // these had a bitmap of nulls
			count++
		}
		return count
	case arrow.DICTIONARY:
		return 2
	}
	return len(n.typ.Layout().Buffers)
}

// length returns the length of the next field and how many of its values are null.
func (b *body) length() (rows, nulls int64, err error) {
	if 16*(b.node+1) > int64(len(b.nodes)) {
		return 0, 0, errMeta
	}
	at := b.nodes[16*b.node:]
	b.node++
	return int64(binary.LittleEndian.Uint64(at)), int64(binary.LittleEndian.Uint64(at[8:])), nil
}

// next returns the bytes [lo, hi) of the next buffer, all of it when hi is -1.
func (b *body) next(lo, hi int64) ([]byte, error) {
	i := b.buffer
	b.buffer++
	if 16*(i+1) > int64(len(b.buffers)) {
		return nil, errMeta
	}
	off, size := int64(binary.LittleEndian.Uint64(b.buffers[16*i:])), int64(binary.LittleEndian.Uint64(b.buffers[16*i+8:]))
	if all := b.m.next - b.m.body; off < 0 || size < 0 || off > all || size > all-off {
		return nil, errMeta
	}
	if b.codec == codecNone && hi >= 0 {
		if lo > hi || hi > size {
			return nil, errShort
		}
		return b.stored(off+lo, hi-lo)
	}
	if _, ok := b.plain[i]; !ok {
		if err := b.hold(size); err != nil { // buffers may overlap
			return nil, err
		}
		plain, err := b.stored(off, size)
		if err == nil && b.codec != codecNone && size > 0 {
			plain, err = b.decompress(plain)
		}
		if err != nil {
			return nil, err
		}
		b.plain[i] = plain
	}
	return part(b.plain[i], lo, hi)
}

// hold claims more bytes for plain.
func (b *body) hold(size int64) error { return b.budget.Hold(&b.held, b.held+min(size, 1<<48)) }

// stored returns some bytes of the body as the file has them.
func (b *body) stored(off, size int64) ([]byte, error) {
	if b.whole != nil {
		return b.whole[off:][:size:size], nil
	}
	out := make([]byte, size)
	return out, ReadAt(b.in, out, b.m.body+off)
}

var errShort = errors.New("a buffer is shorter than its values")

func part(b []byte, lo, hi int64) ([]byte, error) {
	if hi < 0 {
		hi = int64(len(b))
	}
	if lo > hi || hi > int64(len(b)) {
		return nil, errShort
	}
	return b[lo:hi:hi], nil
}

// decompress returns a buffer that has its size before it, -1 if it is not compressed.
func (b *body) decompress(packed []byte) ([]byte, error) {
	size := int64(len(packed))
	if size < 8 {
		return nil, errShort
	}
	n := int64(binary.LittleEndian.Uint64(packed))
	if packed = packed[8:]; n == -1 {
		return packed, nil
	}
	if err := b.hold(n); err != nil {
		return nil, err
	}
	var r io.Reader
	switch b.codec {
	case codecLZ4:
		r = lz4.NewReader(bytes.NewReader(packed))
	case codecZstd:
		d := zstdReaders.Get().(*zstd.Decoder)
		defer zstdReaders.Put(d)
		if err := d.Reset(bytes.NewReader(packed)); err != nil {
			return nil, err
		}
		r = d
	default:
		return nil, fmt.Errorf("codec %d is not known", b.codec)
	}
	out := bytes.NewBuffer(make([]byte, 0, max(0, n)+bytes.MinRead))
	if _, err := io.Copy(out, io.LimitReader(r, n+1)); err != nil {
		return nil, fmt.Errorf("decompress: %w", err)
	}
	if int64(out.Len()) != n {
		return nil, fmt.Errorf("decompress: %d bytes instead of %d", out.Len(), n)
	}
	return out.Bytes(), nil
}

// windowMax is the largest window that zstd's own decoder accepts by default. A frame makes the decoder allocate its window.
const windowMax = 128 << 20

var zstdReaders = sync.Pool{New: func() any {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowMax))
	if err != nil {
		panic(fmt.Sprintf("worker/dataset/internal/arrowipc: BUG: %v", err)) // the options are constant
	}
	return d
}}
