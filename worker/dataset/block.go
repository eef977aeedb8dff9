package dataset

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/shard"
)

// block is the decoded rows of one unit, row by row. It is never changed once
// it is built.
type block struct {
	rows, fields int
	labels       []uint8
	samples      []float32 // weights of the rows; nil without such a column
	groups       []uint64  // likewise

	// index is not nil when every field has one value in every row: it says which of
	// the field's different values each is. Those of field f are keys[first[f]:first[f+1]],
	// and weights has a row's weights of the fields in weighted; all others are 1.
	index    []uint16
	first    []int32
	weighted []int32

	// Without an index keys and weights are as Batch has them, and so are the offsets;
	// weights is nil when every weight is 1, offsets when every field has one value.
	keys    []shard.Key
	weights []float32
	offsets []int32
}

// bytes returns the memory the block takes.
func (b *block) bytes() int64 {
	return int64(unsafe.Sizeof(*b)) + int64(cap(b.labels)) + 4*int64(cap(b.samples)) + 8*int64(cap(b.groups)) +
		2*int64(cap(b.index)) + 4*int64(cap(b.first)) + 4*int64(cap(b.weighted)) +
		8*int64(cap(b.keys)) + 4*int64(cap(b.weights)) + 4*int64(cap(b.offsets))
}

// positives counts the rows whose label is 1.
func (b *block) positives() int64 {
	return int64(bytes.Count(b.labels, []byte{labelPositive}))
}

// different returns the different values of a field of a block with an index.
func (b *block) different(field int) []shard.Key { return b.keys[b.first[field]:b.first[field+1]] }

// setKeys writes the keys of row r of a block with an index.
func (b *block) setKeys(to []shard.Key, r int) {
	first, keys := b.first[:len(to)], b.keys
	for f, i := range b.index[r*b.fields:][:len(to)] {
		to[f] = keys[int(first[f])+int(i)]
	}
}

// setWeights writes the weights of row r of a block with an index that are not 1.
func (b *block) setWeights(to []float32, r int) {
	for i, f := range b.weighted {
		to[f] = b.weights[r*len(b.weighted)+i]
	}
}

// setRow writes row r of a block with an index to row at of a batch, whose weights are 1.
func (b *block) setRow(dst *Batch, at, r int) {
	dst.Labels[at] = labelValues[b.labels[r]]
	if b.samples != nil {
		if len(dst.Samples) == 0 {
			dst.Samples = resize(dst.Samples, dst.N)
		}
		dst.Samples[at] = b.samples[r]
	}
	if b.groups != nil {
		if len(dst.Groups) == 0 {
			dst.Groups = resize(dst.Groups, dst.N)
		}
		dst.Groups[at] = b.groups[r]
	}
	lo, hi := at*b.fields, (at+1)*b.fields
	b.setKeys(dst.Keys[lo:hi], r)
	b.setWeights(dst.Weights[lo:hi], r)
}

// ones is copied where weights are all 1.
var ones = func() (w [256]float32) {
	for i := range w {
		w[i] = 1
	}
	return w
}()

// appendOnes appends n weights of 1.
func appendOnes(dst []float32, n int) []float32 {
	for ; n > 0; n -= len(ones) {
		dst = append(dst, ones[:min(n, len(ones))]...)
	}
	return dst
}

// appendRow appends row r to the batch.
func (b *block) appendRow(dst *Batch, r int) {
	dst.Labels = append(dst.Labels, labelValues[b.labels[r]])
	if b.samples != nil {
		dst.Samples = append(dst.Samples, b.samples[r])
	}
	if b.groups != nil {
		dst.Groups = append(dst.Groups, b.groups[r])
	}
	lo, hi := r*b.fields, (r+1)*b.fields
	base := int32(len(dst.Keys))
	if b.offsets == nil {
		for f := range b.fields {
			dst.Offsets = append(dst.Offsets, base+int32(f)+1)
		}
	} else {
		first := b.offsets[lo]
		for _, o := range b.offsets[lo+1 : hi+1] {
			dst.Offsets = append(dst.Offsets, base+o-first)
		}
		lo, hi = int(first), int(b.offsets[hi])
	}
	if b.index != nil {
		dst.Keys = slices.Grow(dst.Keys, b.fields)[:int(base)+b.fields]
		b.setKeys(dst.Keys[base:], r)
		dst.Weights = appendOnes(dst.Weights, b.fields)
		b.setWeights(dst.Weights[base:], r)
		return
	}
	dst.Keys = append(dst.Keys, b.keys[lo:hi]...)
	if b.weights != nil {
		dst.Weights = append(dst.Weights, b.weights[lo:hi]...)
		return
	}
	dst.Weights = appendOnes(dst.Weights, hi-lo)
}

// sum returns a digest of the contents, independent of the format they came
// in, of the block's form and of the machine's byte order.
func (b *block) sum() xxh3.Uint128 {
	d := digest{to: xxh3.New()}
	d.count(b.fields)
	d.count(len(b.labels))
	d.bytes(b.labels)
	if b.index == nil {
		d.count(len(b.keys))
		put64(&d, b.keys)
		d.count(len(b.weights))
		put32(&d, b.weights, math.Float32bits)
	} else {
		b.sumIndexed(&d)
	}
	d.count(len(b.offsets))
	put32(&d, b.offsets, func(o int32) uint32 { return uint32(o) })
	if b.samples != nil {
		d.count(len(b.samples))
		put32(&d, b.samples, math.Float32bits)
	}
	if b.groups != nil {
		d.count(len(b.groups))
		put64(&d, b.groups)
	}
	d.flush()
	return d.to.Sum128()
}

// sumIndexed adds the keys and the weights of a block with an index, written out.
func (b *block) sumIndexed(d *digest) {
	d.count(len(b.index))
	rows := max(1, digestRun/max(1, b.fields))
	keys := make([]shard.Key, rows*b.fields)
	for from := 0; from < b.rows; from += rows {
		n := min(rows, b.rows-from)
		for r := range n {
			b.setKeys(keys[r*b.fields:][:b.fields], from+r)
		}
		put64(d, keys[:n*b.fields])
	}
	if b.weights == nil {
		d.count(0)
		return
	}
	d.count(len(b.index))
	weights := appendOnes(nil, b.fields)
	for r := range b.rows {
		b.setWeights(weights, r)
		put32(d, weights, math.Float32bits)
	}
}

// digest collects numbers in little-endian order.
type digest struct {
	to  *xxh3.Hasher
	buf []byte
}

// digestBytes are handed over at once, and digestRun numbers of a kind collected.
const (
	digestBytes = 8 << 10
	digestRun   = digestBytes / 8
)

// flush hands over what was collected.
func (d *digest) flush() {
	d.to.Write(d.buf) // never fails
	d.buf = d.buf[:0]
}

// room returns the place of the next n bytes, digestBytes at most.
func (d *digest) room(n int) []byte {
	if d.buf == nil {
		d.buf = make([]byte, 0, digestBytes)
	}
	if len(d.buf)+n > digestBytes {
		d.flush()
	}
	at := len(d.buf)
	d.buf = d.buf[:at+n]
	return d.buf[at:]
}

// count puts how many numbers follow.
func (d *digest) count(n int) { binary.LittleEndian.PutUint64(d.room(8), uint64(n)) }

func (d *digest) bytes(b []byte) {
	d.flush()
	d.to.Write(b) // never fails
}

func put64[T ~uint64](d *digest, all []T) {
	// Memory is little endian wherever ps/wire builds.
	d.bytes(unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(all))), 8*len(all)))
}

func put32[T int32 | float32](d *digest, all []T, bits func(T) uint32) {
	for run := range slices.Chunk(all, digestRun) {
		to := d.room(4 * len(run))
		for i, v := range run {
			binary.LittleEndian.PutUint32(to[4*i:], bits(v))
		}
	}
}
