package encode

import (
	"slices"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
)

// indexedMax bounds the rows of a unit whose block has an index, so that its places fit.
const indexedMax = 1 << 16

// builder collects the rows of a unit, which may come in several record
// batches.
type builder struct {
	fields         int
	labels, folds  []uint8
	samples        []float32
	groups         []uint64
	targets, dense []float32
	// indexed says that the block can have an index, so far. Then met has the different
	// values of every field, and index and weights are those of the block.
	indexed  bool
	index    []uint16
	met      []distinct
	weighted []int32
	// keys are written out without an index.
	keys    []shard.Key
	weights []float32 // then empty while every weight is 1
	offsets []int32   // empty while every field has one value
}

// reset empties the builder for a unit of so many records.
func (b *builder) reset(fields, records int) {
	b.fields, b.indexed = fields, records <= indexedMax
	b.samples, b.groups, b.targets, b.dense = b.samples[:0], b.groups[:0], b.targets[:0], b.dense[:0]
	b.index, b.weighted, b.folds = b.index[:0], b.weighted[:0], b.folds[:0]
	b.labels, b.keys, b.weights, b.offsets = b.labels[:0], b.keys[:0], b.weights[:0], b.offsets[:0]
	b.met = slices.Grow(b.met[:0], fields)[:fields]
	for i := range b.met {
		b.met[i].reset()
	}
}

// add appends the rows of encoded columns except the bad ones.
func (b *builder) add(labels []uint8, bad []bool, cols []Column) {
	if b.indexed && b.fits(cols) {
		b.addIndexed(labels, bad, cols)
		return
	}
	b.writeOut()
	unit, values := true, 0
	for i := range cols {
		cols[i].WriteOut()
		unit = unit && cols[i].Weights == nil
		values += len(cols[i].Keys)
	}
	if !unit {
		b.needWeights()
	}
	b.keys = slices.Grow(b.keys, values)
	b.offsets = slices.Grow(b.offsets, len(labels)*len(cols))
	for r := range labels {
		if bad[r] {
			continue
		}
		b.labels = append(b.labels, labels[r])
		for i := range cols {
			lo, hi := cols[i].Span(r)
			b.keys = appendFew(b.keys, cols[i].Keys[lo:hi])
			b.offsets = append(b.offsets, int32(len(b.keys)))
			if w := cols[i].Weights; w != nil {
				b.weights = appendFew(b.weights, w[lo:hi])
			} else if len(b.weights) > 0 || !unit {
				for range hi - lo {
					b.weights = append(b.weights, 1)
				}
			}
		}
	}
}

// appendFew is append without a call for a single value, which most fields have.
func appendFew[T any](dst, values []T) []T {
	if len(values) == 1 {
		return append(dst, values[0])
	}
	return append(dst, values...)
}

// fits reports whether columns have one value in every row, and weights where those before
// them had some.
func (b *builder) fits(cols []Column) bool {
	if len(b.labels) == 0 {
		b.weighted = b.weighted[:0]
		for i := range cols {
			if cols[i].Weights != nil {
				b.weighted = append(b.weighted, int32(i))
			}
		}
	}
	rest := b.weighted
	for i := range cols {
		if cols[i].Ends != nil {
			return false
		}
		if cols[i].Weights == nil {
			continue
		}
		if len(rest) == 0 || rest[0] != int32(i) {
			return false
		}
		rest = rest[1:]
	}
	return len(rest) == 0
}

// addIndexed is add for a block with an index: a transposition, done in tiles of rows
// that stay in the second-level cache while it goes over the columns.
func (b *builder) addIndexed(labels []uint8, bad []bool, cols []Column) {
	const tile = 2048
	var good [tile]int32
	for from := 0; from < len(labels); from += tile {
		n := 0
		for r := from; r < min(from+tile, len(labels)); r++ {
			if !bad[r] {
				good[n] = int32(r)
				n++
				b.labels = append(b.labels, labels[r])
			}
		}
		base := len(b.index)
		b.index = slices.Grow(b.index, n*b.fields)[:base+n*b.fields]
		for i := range cols {
			if n > 0 {
				cols[i].places(b.index[base+i:], b.fields, good[:n], &b.met[i])
			}
		}
		base = len(b.weights)
		b.weights = slices.Grow(b.weights, n*len(b.weighted))[:base+n*len(b.weighted)]
		for k, i := range b.weighted {
			for j, r := range good[:n] {
				b.weights[base+j*len(b.weighted)+k] = cols[i].Weights[r]
			}
		}
	}
}

// writeOut writes out the keys and weights of the rows so far, and ends the index.
func (b *builder) writeOut() {
	if len(b.labels) == 0 { // the memory of the last unit is used again
		b.indexed = false
	}
	if b.indexed {
		sofar := b.indexedBlock()
		b.indexed, b.weights = false, nil // sofar has those
		written := &block.Batch{}
		block.Reset(written, sofar.Rows, sofar.Fields)
		for r := range sofar.Rows {
			sofar.AppendRow(written, r)
		}
		b.keys = written.Keys
		if len(sofar.Weighted) > 0 {
			b.weights = written.Weights
		}
	}
	if len(b.offsets) == 0 {
		for i := 0; i <= len(b.keys); i++ { // rows so far had one value per field
			b.offsets = append(b.offsets, int32(i))
		}
	}
}

// addExtras appends the weights and groups of the rows that are not bad; either
// is empty when there is no such column.
func (b *builder) addExtras(bad []bool, samples []float32, groups []shard.Key) {
	b.samples = appendGood(b.samples, samples, bad)
	for r := range groups {
		if !bad[r] {
			b.groups = append(b.groups, uint64(groups[r]))
		}
	}
}

// appendGood appends the rows of a matrix that are not bad.
func appendGood(dst, matrix []float32, bad []bool) []float32 {
	width := len(matrix) / max(1, len(bad))
	for r := 0; r < len(bad) && width > 0; r++ {
		if !bad[r] {
			dst = append(dst, matrix[r*width:][:width]...)
		}
	}
	return dst
}

// needWeights writes out the weights of the rows so far.
func (b *builder) needWeights() {
	for len(b.weights) < len(b.keys) {
		b.weights = append(b.weights, 1)
	}
}

// Block returns the rows collected, in memory of exactly their size and in
// the one form that these rows have.
func (b *builder) Block() *block.Block {
	var out *block.Block
	if b.indexed {
		out = b.indexedBlock()
	} else {
		out = &block.Block{Rows: len(b.labels), Fields: b.fields, Keys: slices.Clone(b.keys)}
		if len(b.offsets) > 0 && len(b.keys) != out.Rows*b.fields {
			out.Offsets = slices.Clone(b.offsets)
		}
	}
	out.Labels, out.Targets, out.Dense = slices.Clone(b.labels), slices.Clone(b.targets), slices.Clone(b.dense)
	// These stay nil if there are none.
	out.Folds = append(out.Folds, b.folds...)
	out.Samples = append(out.Samples, b.samples...)
	out.Groups = append(out.Groups, b.groups...)
	out.Weights, out.Weighted = nil, nil
	if slices.ContainsFunc(b.weights, func(w float32) bool { return w != 1 }) {
		out.Weights = slices.Clone(b.weights)
		if b.indexed {
			out.Weighted = slices.Clone(b.weighted)
		}
	}
	return out
}

// indexedBlock returns a block with the values collected. Its weights are those of the
// builder.
func (b *builder) indexedBlock() *block.Block {
	out := &block.Block{Rows: len(b.labels), Fields: b.fields, Labels: b.labels, Index: slices.Clone(b.index), First: make([]int32, b.fields+1), Weighted: b.weighted, Weights: b.weights}
	for f := range b.met {
		out.First[f+1] = out.First[f] + int32(len(b.met[f].keys))
	}
	out.Keys = make([]shard.Key, 0, out.First[b.fields])
	for f := range b.met {
		out.Keys = append(out.Keys, b.met[f].keys...)
	}
	return out
}

// distinct numbers the different values of a field in the order in which they come.
type distinct struct {
	keys []shard.Key
	// slots is a hash table of 1 + the place of the first hashed keys. Its size is a power
	// of two.
	slots  []uint32
	hashed int
}

// distinctMin is the least size of the table.
const distinctMin = 64

func (d *distinct) reset() {
	if d.hashed > 0 {
		clear(d.slots)
	}
	d.keys, d.hashed = d.keys[:0], 0
}

// add returns the place of a key that is new, or might as well be.
func (d *distinct) add(k shard.Key) uint16 {
	d.keys = append(d.keys, k)
	return uint16(len(d.keys) - 1)
}

// place returns the place of a key, which is new or not.
func (d *distinct) place(k shard.Key) uint16 {
	for ; d.hashed < len(d.keys); d.hashed++ {
		if 2*d.hashed >= len(d.slots) {
			d.slots, d.hashed = make([]uint32, max(distinctMin, 2*len(d.slots))), 0
		}
		at, _ := d.find(d.keys[d.hashed])
		d.slots[at] = uint32(d.hashed + 1)
	}
	if len(d.slots) > 0 {
		if _, place := d.find(k); place > 0 {
			return uint16(place - 1)
		}
	}
	return d.add(k)
}

// find returns the slot of a key and what it holds, 0 when the key is not there.
func (d *distinct) find(k shard.Key) (slot int, place uint32) {
	for i := int(uint64(k)) & (len(d.slots) - 1); ; i = (i + 1) & (len(d.slots) - 1) {
		if p := d.slots[i]; p == 0 || d.keys[p-1] == k {
			return i, p
		}
	}
}
