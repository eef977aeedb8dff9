package encode

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// shortMemo remembers what recent texts of up to eight bytes were encoded as. Few values make up most of a column, and
// normalizing, parsing or hashing one costs several times as much as finding it here.
type shortMemo struct {
	field *schema.Field
	slots [memoSlots]struct {
		text   uint64
		key    shard.Key
		weight float32
		size   int32 // of the text, plus one
	}
}

// encodeShort is encodeNumbers or encodeCategories for a long column of a text file. It reports whether the column is one.
func (e *Encoder) encodeShort(i int, f *schema.Field, c *Column, column arrow.Array) bool {
	a, ok := column.(*array.Binary)
	if !ok || a.Len() < memoSlots || a.NullN() > 0 || e.entries {
		return false
	}
	if e.short == nil {
		e.short = make([]*shortMemo, len(e.Cols))
	}
	if e.short[i] == nil || e.short[i].field != f { // some fields take turns in one column
		e.short[i] = &shortMemo{field: f}
	}
	c.Keys = slices.Grow(c.Keys[:0], a.Len())[:a.Len()]
	if f.Numeric && f.Transform != schema.TransformBucket {
		c.weighed(a.Len())
	}
	memo, offsets, data, keys, weights := &e.short[i].slots, a.ValueOffsets(), a.ValueBytes(), c.Keys, c.Weights
	for r := range keys {
		rest, size := data[offsets[r]-offsets[0]:], offsets[r+1]-offsets[r]
		var text uint64
		fits := size <= 8 && len(rest) >= 8
		if fits {
			text = binary.LittleEndian.Uint64(rest) & (1<<(8*uint(size)) - 1)
		}
		m := &memo[(text*0x9e3779b97f4a7c15>>54)%memoSlots]
		key, weight := m.key, m.weight
		if !fits || m.text != text || m.size != size+1 {
			notes := len(e.Faults) + len(e.Events)
			if key, weight = e.ofText(r, i, f, rest[:size]); fits && notes == len(e.Faults)+len(e.Events) {
				m.text, m.size, m.key, m.weight = text, size+1, key, weight
			}
		}
		if keys[r] = key; weights != nil {
			weights[r] = weight
		}
	}
	return true
}

// ofText encodes the text of one row.
func (e *Encoder) ofText(row, i int, f *schema.Field, v []byte) (shard.Key, float32) {
	if f.Numeric && len(v) > 0 {
		x := e.TextNumber(row, f, v)
		if n := e.Schema.Normal; n != nil && n.Absent(x) {
			x = math.NaN()
		}
		return e.Number(row, f, x)
	}
	if v = e.Value(row, i, v); len(v) == 0 {
		return f.Hash.Missing(), 1
	}
	return f.Hash.Bytes(v), 1
}
