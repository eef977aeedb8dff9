package trainer

import (
	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/gemm"
	"github.com/fathom-train/fathom/shard"
)

// Most occurrences in a lane repeat a few values. If the model reads whole rows as they are, the lane numbers its
// different values once, and everything but the gather and the scatter (lines.go) then works on these.

// value is a key in a field.
type value struct {
	key   shard.Key
	field int32
}

// numbering numbers values from 0, in the order in which it meets them.
type numbering struct {
	values []value
	slots  []uint32 // a hash table of the numbers plus 1
}

// reserve makes room for so many further values, so that the table stays at most half full.
func (n *numbering) reserve(more int) {
	size := max(minSlots, len(n.slots))
	for size < 2*(len(n.values)+more) {
		size *= 2
	}
	if size == len(n.slots) {
		return
	}
	n.slots = make([]uint32, size)
	known := n.values
	n.values = n.values[:0]
	for _, v := range known {
		n.of(v)
	}
}

// of returns the number of a value. A new one needs reserved room.
func (n *numbering) of(v value) uint32 {
	for at := slotOf(v.key); ; at++ {
		slot := &n.slots[at&uint64(len(n.slots)-1)]
		if *slot == 0 {
			n.values = append(n.values, v)
			*slot = uint32(len(n.values))
		}
		if n.values[*slot-1] == v {
			return *slot - 1
		}
	}
}

// index has the samples of a slot as numbers of values. Their weights are those of the slot's data.
type index struct {
	numbering
	// words has for each occurrence twice the number of its value, plus 1 if it is the first of its field in the sample.
	words []uint32
	// starts has the first word of each sample, and then the end.
	starts []int32
	// byField has the numbers of each field's values.
	byField [][]uint32
	// rows has for each value the place of its row among those that the slot reads of its table.
	rows   []int32
	counts []uint32 // by value
	next   []int    // by table
}

// build numbers the values of samples, all of whose fields have at least one.
func (x *index) build(s embedding.Samples, fields int) {
	x.values = x.values[:0]
	clear(x.slots)
	x.words = grow(x.words, int(s.Offsets[s.N*fields]))
	clear(x.words)
	for _, first := range s.Offsets[:s.N*fields] {
		x.words[first] = 1
	}
	x.starts = append(x.starts[:0], 0)
	for i := range s.N {
		lo, hi := s.Offsets[i*fields], s.Offsets[(i+1)*fields]
		x.starts = append(x.starts, hi)
		x.reserve(int(hi - lo))
		x.numberSample(x.words[lo:hi], s.Keys[lo:hi])
	}
}

// numberSample completes words that have only their marks.
func (x *index) numberSample(words []uint32, keys []shard.Key) {
	field := int32(-1)
	for o, k := range keys {
		field += int32(words[o])
		words[o] |= x.of(value{k, field}) << 1
	}
}

// keys is embedding.Plan.Keys with a key for each value, field after field.
func (x *index) keys(dst [][]shard.Key, p *embedding.Plan) {
	x.byField = grow(x.byField, len(p.Fields))
	for f := range x.byField {
		x.byField[f] = x.byField[f][:0]
	}
	for number, v := range x.values {
		x.byField[v.field] = append(x.byField[v.field], uint32(number))
	}
	for t := range dst {
		dst[t] = dst[t][:0]
	}
	for f, parts := range p.Fields {
		for _, part := range parts { // one, or none
			for _, number := range x.byField[f] {
				dst[part.Table] = append(dst[part.Table], part.Key.Row(x.values[number].key))
			}
		}
	}
	for t := range dst {
		dst[t] = append(dst[t], p.Tables[t].Common...)
	}
}

// findRows sets the row of each value, and the occurrences of each row, once the tables have been pulled. A value without a
// row reads the common one of its field, and counts for both.
func (x *index) findRows(tables []tableRows, p *embedding.Plan) {
	x.rows = grow(x.rows, len(x.values))
	x.counts = grow(x.counts, len(x.values))
	clear(x.counts)
	counts := x.counts
	for _, w := range x.words {
		counts[w>>1]++
	}
	for i := range tables {
		clear(tables[i].unique.Counts)
	}
	x.next = grow(x.next, len(tables))
	clear(x.next)
	for f, parts := range p.Fields {
		for _, part := range parts {
			r := &tables[part.Table]
			own := r.unique.Index[x.next[part.Table]:]
			common := r.unique.Index[len(r.unique.Index)-len(p.Tables[part.Table].Common):]
			x.next[part.Table] += len(x.byField[f])
			for i, number := range x.byField[f] {
				row := own[i]
				r.unique.Counts[row] += counts[number]
				if len(common) > 0 && embedding.Absent(r.values[int(row)*r.width:]) {
					row = common[part.Common]
					r.unique.Counts[row] += counts[number]
				}
				x.rows[number] = row
			}
		}
	}
}

// offsets returns those of the slot's data. The cache of records does not keep them, because they are seldom needed.
func (s *slot) offsets() []int32 {
	if len(s.data.Offsets) == 0 {
		s.data.Offsets = grow(s.data.Offsets, s.data.N*s.data.Fields+1)
		s.data.Offsets[0] = 0
		gemm.Divide(gemm.Parts(len(s.index.words)), s.data.N, s, (*slot).restoreOffsets)
	}
	return s.data.Offsets
}

func (s *slot) restoreOffsets(lo, hi int) {
	entry := lo * s.data.Fields
	for o := s.index.starts[lo]; o < s.index.starts[hi]; o++ {
		entry += int(s.index.words[o] & 1)
		s.data.Offsets[entry] = o + 1
	}
}
