// Package block holds encoded rows: compactly as a Block, which the cache keeps and the disk stores, and written out as
// a Batch, which models read.
package block

import (
	"bytes"
	"math"
	"slices"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/shard"
)

// Block is the decoded rows of one unit, row by row. It is never changed once
// it is built.
type Block struct {
	Rows, Fields int
	Labels       []uint8
	Samples      []float32 // weights of the rows; nil without such a column
	Groups       []uint64  // likewise
	Folds        []uint8   // as in a Batch
	// Targets and Dense are those of a Batch, but the dense inputs are not standardized yet, and NaN where they are missing.
	Targets, Dense []float32

	// Index is not nil when every field has one value in every row: it says which of
	// the field's different values each is. Those of field f are keys[first[f]:first[f+1]],
	// and weights has a row's weights of the fields in weighted; all others are 1.
	Index    []uint16
	First    []int32
	Weighted []int32

	// Without an index keys and weights are as Batch has them, and so are the offsets;
	// Weights is nil when every weight is 1, offsets when every field has one value.
	Keys    []shard.Key
	Weights []float32
	Offsets []int32
}

// Bytes returns the memory the block takes.
func (b *Block) Bytes() int64 {
	return int64(unsafe.Sizeof(*b)) + int64(cap(b.Labels)+cap(b.Folds)) + 4*int64(cap(b.Samples)+cap(b.Targets)+cap(b.Dense)) + 8*int64(cap(b.Groups)) +
		2*int64(cap(b.Index)) + 4*int64(cap(b.First)) + 4*int64(cap(b.Weighted)) +
		8*int64(cap(b.Keys)) + 4*int64(cap(b.Weights)) + 4*int64(cap(b.Offsets))
}

// Positives counts the rows whose label is 1.
func (b *Block) Positives() int64 {
	return int64(bytes.Count(b.Labels, []byte{LabelPositive}))
}

// Different returns the different values of a field of a block with an index.
func (b *Block) Different(field int) []shard.Key { return b.Keys[b.First[field]:b.First[field+1]] }

// setKeys writes the keys of row r of a block with an index.
func (b *Block) setKeys(to []shard.Key, r int) {
	first, keys := b.First[:len(to)], b.Keys
	for f, i := range b.Index[r*b.Fields:][:len(to)] {
		to[f] = keys[int(first[f])+int(i)]
	}
}

// setWeights writes the weights of row r of a block with an index that are not 1.
func (b *Block) setWeights(to []float32, r int) {
	weights := b.Weights[r*len(b.Weighted):][:len(b.Weighted)]
	for i, f := range b.Weighted {
		to[f] = weights[i]
	}
}

// SetRow writes row r of a block with an index to row at of a batch, whose weights are 1.
func (b *Block) SetRow(dst *Batch, at, r int) {
	dst.Labels[at] = labelValues[b.Labels[r]]
	if b.Samples != nil {
		dst.Samples = resize(dst.Samples, dst.N)
		dst.Samples[at] = b.Samples[r]
	}
	if b.Groups != nil {
		dst.Groups = resize(dst.Groups, dst.N)
		dst.Groups[at] = b.Groups[r]
	}
	if len(b.Folds) > 0 {
		dst.Folds = resize(dst.Folds, dst.N)
		dst.Folds[at] = b.Folds[r]
	}
	if len(b.Targets)+len(b.Dense) > 0 {
		dst.Targets, dst.Dense = resize(dst.Targets, len(b.Targets)/b.Rows*dst.N), resize(dst.Dense, len(b.Dense)/b.Rows*dst.N)
		copy(Rows(dst.Targets, dst.N, at, at+1), Rows(b.Targets, b.Rows, r, r+1))
		copy(Rows(dst.Dense, dst.N, at, at+1), Rows(b.Dense, b.Rows, r, r+1))
	}
	lo, hi := at*b.Fields, (at+1)*b.Fields
	b.setKeys(dst.Keys[lo:hi], r)
	b.setWeights(dst.Weights[lo:hi], r)
}

// SetRest makes a batch of all rows without their fields.
func (b *Block) SetRest(dst *Batch) {
	Reset(dst, b.Rows, 0)
	for _, label := range b.Labels {
		dst.Labels = append(dst.Labels, labelValues[label])
	}
	dst.Samples, dst.Groups = append(dst.Samples, b.Samples...), append(dst.Groups, b.Groups...)
	dst.Targets, dst.Dense = append(dst.Targets, b.Targets...), append(dst.Dense, b.Dense...)
}

// ones is copied where weights are all 1.
var ones = slices.Repeat([]float32{1}, 256)

// appendOnes appends n weights of 1.
func appendOnes(dst []float32, n int) []float32 {
	for ; n > 0; n -= len(ones) {
		dst = append(dst, ones[:min(n, len(ones))]...)
	}
	return dst
}

// AppendRow appends row r to the batch.
func (b *Block) AppendRow(dst *Batch, r int) {
	dst.Labels = append(dst.Labels, labelValues[b.Labels[r]])
	if b.Samples != nil {
		dst.Samples = append(dst.Samples, b.Samples[r])
	}
	if b.Groups != nil {
		dst.Groups = append(dst.Groups, b.Groups[r])
	}
	if len(b.Folds) > 0 {
		dst.Folds = append(dst.Folds, b.Folds[r])
	}
	if len(b.Targets)+len(b.Dense) > 0 {
		dst.Targets, dst.Dense = append(dst.Targets, Rows(b.Targets, b.Rows, r, r+1)...), append(dst.Dense, Rows(b.Dense, b.Rows, r, r+1)...)
	}
	lo, hi := r*b.Fields, (r+1)*b.Fields
	base := int32(len(dst.Keys))
	if b.Offsets == nil {
		dst.Offsets = appendAfter(dst.Offsets, base, b.Fields)
	} else {
		first := b.Offsets[lo]
		for _, o := range b.Offsets[lo+1 : hi+1] {
			dst.Offsets = append(dst.Offsets, base+o-first)
		}
		lo, hi = int(first), int(b.Offsets[hi])
	}
	if b.Index != nil {
		dst.Keys = slices.Grow(dst.Keys, b.Fields)[:int(base)+b.Fields]
		b.setKeys(dst.Keys[base:], r)
		dst.Weights = appendOnes(dst.Weights, b.Fields)
		b.setWeights(dst.Weights[base:], r)
		return
	}
	dst.Keys = append(dst.Keys, b.Keys[lo:hi]...)
	if b.Weights != nil {
		dst.Weights = append(dst.Weights, b.Weights[lo:hi]...)
		return
	}
	dst.Weights = appendOnes(dst.Weights, hi-lo)
}

// Sum returns a digest of the contents, independent of the format they came
// in, of the block's form and of the machine's byte order.
func (b *Block) Sum() xxh3.Uint128 {
	d := xxh3.New()
	put(d, int64(b.Fields))
	putCounted(d, b.Labels)
	if b.Index == nil {
		putCounted(d, b.Keys)
		putCounted(d, b.Weights)
	} else {
		b.sumIndexed(d)
	}
	putCounted(d, b.Offsets)
	if b.Samples != nil {
		putCounted(d, b.Samples)
	}
	if b.Groups != nil {
		putCounted(d, b.Groups)
	}
	put(d, b.Targets...)
	put(d, b.Dense...)
	put(d, b.Folds...)
	return d.Sum128()
}

// digestRun is about how many keys are hashed at once.
const digestRun = 1024

// sumIndexed adds the keys and the weights of a block with an index, written out.
func (b *Block) sumIndexed(d *xxh3.Hasher) {
	put(d, int64(len(b.Index)))
	rows := max(1, digestRun/max(1, b.Fields))
	keys := make([]shard.Key, rows*b.Fields)
	for from := 0; from < b.Rows; from += rows {
		n := min(rows, b.Rows-from)
		for r := range n {
			b.setKeys(keys[r*b.Fields:][:b.Fields], from+r)
		}
		put(d, keys[:n*b.Fields]...)
	}
	if b.Weights == nil {
		put(d, int64(0))
		return
	}
	put(d, int64(len(b.Index)))
	weights := appendOnes(nil, rows*b.Fields)
	for from := 0; from < b.Rows; from += rows {
		n := min(rows, b.Rows-from)
		for r := range n {
			b.setWeights(weights[r*b.Fields:], from+r)
		}
		put(d, weights[:n*b.Fields]...)
	}
}

// put hashes numbers as they are in memory, which is little endian wherever ps/wire builds.
func put[T any](d *xxh3.Hasher, all ...T) {
	d.Write(unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(all))), len(all)*int(unsafe.Sizeof(all[0])))) // never fails
}

// putCounted first puts how many numbers follow.
func putCounted[T any](d *xxh3.Hasher, all []T) {
	put(d, int64(len(all)))
	put(d, all...)
}

// What a block keeps of a label.
const (
	LabelNegative = 0
	LabelPositive = 1
	LabelNone     = 2 // only where labels are not needed
	// LabelMinus is -1 until encodeLabels returns: a data set has either 0 or -1.
	LabelMinus = 3
)

// labelValues are the labels of a Batch.
var labelValues = [...]float32{LabelNegative: 0, LabelPositive: 1, LabelNone: float32(math.NaN())}

func resize[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }

// Span returns the range of the occurrences of field at of row r.
func (b *Block) Span(r, at int) (lo, hi int) {
	lo = r*b.Fields + at
	if b.Offsets == nil {
		return lo, lo + 1
	}
	return int(b.Offsets[lo]), int(b.Offsets[lo+1])
}

// Numbers appends the number of each row in a numeric field: the weight if the row has the field's key for a value, and else NaN.
func (b *Block) Numbers(dst []float32, at int, value shard.Key) []float32 {
	dst = slices.Grow(dst, b.Rows)[:len(dst)+b.Rows]
	numbers, none := dst[len(dst)-b.Rows:], float32(math.NaN())
	if b.Index == nil {
		for r := range numbers {
			lo, _ := b.Span(r, at)
			if numbers[r] = 1; b.Keys[lo] != value {
				numbers[r] = none
			} else if b.Weights != nil {
				numbers[r] = b.Weights[lo]
			}
		}
		return dst
	}
	weights, step := ones, 0
	if i := slices.Index(b.Weighted, int32(at)); i >= 0 {
		weights, step = b.Weights[i:], len(b.Weighted)
	}
	place := slices.Index(b.Different(at), value)
	for r := range numbers {
		bits := math.Float32bits(weights[r*step])
		if int(b.Index[r*b.Fields+at]) != place { // compiled without a branch
			bits = math.Float32bits(none)
		}
		numbers[r] = math.Float32frombits(bits)
	}
	return dst
}

// Times returns how many rows have each of the Keys of a block with an index. The result is in the memory of room, if that suffices.
func (b *Block) Times(room []int32) []int32 {
	times, first := resize(room, len(b.Keys)), b.First[:b.Fields]
	clear(times)
	for r := range b.Rows {
		for f, i := range b.Index[r*b.Fields:][:len(first)] {
			times[int(first[f])+int(i)]++
		}
	}
	return times
}

// Marks returns the means of four bytes of the keys, times 256. Keys are hashes, so that another mix of values moves each of
// them. Every eighth row is enough for that.
func (b *Block) Marks() (marks [4]uint16) {
	var first, second, third, fourth, n uint64
	var row Batch
	for r := 0; r < b.Rows; r += 8 {
		Reset(&row, 1, b.Fields)
		b.AppendRow(&row, r)
		for _, k := range row.Keys {
			first += uint64(uint8(k))
			second += uint64(uint8(k >> 8))
			third += uint64(uint8(k >> 16))
			fourth += uint64(uint8(k >> 24))
		}
		n += uint64(len(row.Keys))
	}
	for i, sum := range [...]uint64{first, second, third, fourth} {
		marks[i] = uint16(256 * sum / max(n, 1))
	}
	return marks
}
