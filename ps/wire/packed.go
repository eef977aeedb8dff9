package wire

import (
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
)

// A model with embeddings of 16 or 8 bits reads them rounded, so an answer need not have more of them.
// A request says how it wants the rows of its tables. A shard in the same process answers with float32 all the same,
// which is why the answer says what it has.

// Packing is how an answer may have the rows of a table; the zero value stands for float32.
type Packing struct {
	// Precision is that of the weights but for the first Exact, which stay float32. With embedding.F32 nothing is rounded, but
	// of a key without a row, which reads as NaNs, only the first is sent.
	Precision    string
	Exact, Width int
}

// packings are the precisions by their number in a request.
var packings = []string{"", embedding.F16, embedding.F8, embedding.F32}

// code is the packing in a request: the precision, one bit for Exact, and the width. What does not
// fit in is not packed.
func (p Packing) code() uint16 {
	for i, precision := range packings[1:] {
		if p.Precision == precision && p.Exact <= 1 && p.Width < 1<<13 {
			return uint16(i+1) | uint16(p.Exact)<<2 | uint16(p.Width)<<3
		}
	}
	return 0
}

func packingOf(code uint16) (p Packing, err error) {
	if code == 0 {
		return p, nil
	}
	p = Packing{Exact: int(code >> 2 & 1), Width: int(code >> 3)}
	n := int(code & 3)
	if n == 0 || p.Width == 0 {
		return p, fmt.Errorf("%w: packing %#x of rows", ErrMalformed, code)
	}
	p.Precision = packings[n]
	return p, nil
}

// packed returns the first tables, which an answer has packed. Earlier versions pack all tables or none.
func (r *PullRequest) packed() []TableKeys {
	n := slices.IndexFunc(r.Tables, func(t TableKeys) bool { return t.Packing.code() == 0 })
	switch {
	case n < 0:
		return r.Tables
	case slices.ContainsFunc(r.Tables[:n], func(t TableKeys) bool { return t.Packing.Precision == embedding.F32 }):
		return r.Tables[:n]
	}
	return nil
}

// asTheyAre returns how many of the first rows, up to most, are the same packed or not. After the first epoch that is mostly all of them.
func (p Packing) asTheyAre(b []byte, most int) (rows int) {
	if p.Precision != embedding.F32 {
		return 0
	}
	size := 4 * p.Width
	most = min(most, len(b)/size)
	for rows < most && !embedding.Absent([]float32{math.Float32frombits(le.Uint32(b[rows*size:]))}) {
		rows++
	}
	return rows
}

// append appends a row in its packed form, and may change it.
func (p Packing) append(dst []byte, row []float32) []byte {
	switch {
	case p.Precision != embedding.F32:
		dst = append(dst, Bytes(row[:p.Exact])...)
		embedding.Round(p.Precision, row[p.Exact:])
		return embedding.Encode(p.Precision, dst, row[p.Exact:])
	case embedding.Absent(row):
		return append(dst, Bytes(row[:1])...)
	}
	return append(dst, Bytes(row)...)
}

// read is the inverse of append. It returns the bytes behind the row, and false if they are too few for one.
func (p Packing) read(row []float32, b []byte) (rest []byte, ok bool) {
	if p.Precision != embedding.F32 {
		size := 4*p.Exact + int(embedding.WeightBytes(p.Precision))*(p.Width-p.Exact)
		if len(b) < size {
			return nil, false
		}
		copy(Bytes(row[:p.Exact]), b)
		embedding.Decode(p.Precision, row[p.Exact:], b[4*p.Exact:])
		return b[size:], true
	}
	n := copy(Bytes(row), b)
	if n < 4 || !embedding.Absent(row) {
		return b[n:], n == 4*len(row)
	}
	for i := range row {
		row[i] = row[0]
	}
	return b[4:], true
}

// FinishPullReply makes an answer of the values that NewPullReply gave room for: packed, if the request
// wants that, else as SealPullReply does. It needs no other memory.
func FinishPullReply(buf []byte, r *PullRequest) []byte {
	tables := r.packed()
	if len(tables) == 0 {
		SealPullReply(buf)
		return buf
	}
	values := view[float32](buf[replyHeaderSize:], (len(buf)-replyHeaderSize)/4)
	buf = buf[:replyHeaderSize] // what is written never overtakes what is read
	for _, t := range tables {
		whole := t.Packing.asTheyAre(Bytes(values), len(t.Keys))
		buf = append(buf, Bytes(values[:whole*t.Packing.Width])...)
		values = values[whole*t.Packing.Width:]
		for range t.Keys[whole:] {
			buf = t.Packing.append(buf, values[:t.Packing.Width])
			values = values[t.Packing.Width:]
		}
	}
	buf = append(buf, Bytes(values)...)
	le.PutUint32(buf[envelopeSize+8:], uint32(len(buf)-replyHeaderSize))
	le.PutUint32(buf[envelopeSize+12:], crc32.Checksum(buf[replyHeaderSize:], castagnoli))
	seal(buf[:replyHeaderSize], kindPackedReply)
	return buf
}

// ReadPullReply takes the answer to a request apart, packed or not: the rows of its tables and then its
// tensors go to the places in to.
func ReadPullReply(b []byte, r *PullRequest, to [][]float32) (version uint64, err error) {
	if len(b) >= replyHeaderSize {
		if kind, body, err := open(b[:replyHeaderSize]); err == nil && kind == kindPackedReply {
			return le.Uint64(body), r.unpack(b[replyHeaderSize:], le.Uint32(body[8:]), le.Uint32(body[12:]), to)
		}
	}
	version, values, err := ParsePullReply(b)
	if err != nil {
		return 0, err
	}
	want := 0
	for _, v := range to {
		want += len(v)
	}
	if len(values) != want {
		return 0, fmt.Errorf("%w: the answer has %d values, want %d", ErrCorrupt, len(values), want)
	}
	for _, v := range to {
		values = values[copy(v, values):]
	}
	return version, nil
}

func (r *PullRequest) unpack(b []byte, size, sum uint32, to [][]float32) error {
	tables := r.packed()
	if len(tables) == 0 || int(size) != len(b) {
		return fmt.Errorf("%w: packed answer of %d bytes for %d packed tables, it says %d", ErrCorrupt, len(b), len(tables), size)
	}
	if got := crc32.Checksum(b, castagnoli); got != sum {
		return fmt.Errorf("%w: packed answer: checksum %#08x, want %#08x", ErrCorrupt, got, sum)
	}
	for i, t := range tables {
		whole := t.Packing.Width * t.Packing.asTheyAre(b, len(to[i])/t.Packing.Width)
		b = b[copy(Bytes(to[i][:whole]), b):]
		for row := range slices.Chunk(to[i][whole:], t.Packing.Width) {
			var ok bool
			if b, ok = t.Packing.read(row, b); !ok {
				return fmt.Errorf("%w: packed answer ends within table %d", ErrCorrupt, t.Table)
			}
		}
	}
	want := 0
	for _, v := range to[len(tables):] {
		want += 4 * len(v)
	}
	if len(b) != want {
		return fmt.Errorf("%w: packed answer has %d bytes behind its rows, want %d", ErrCorrupt, len(b), want)
	}
	for _, v := range to[len(tables):] {
		b = b[copy(Bytes(v), b):]
	}
	return nil
}
