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

// Few values make up most of a column of text, and normalizing, parsing or hashing one costs several times as much as
// recognizing it. So a long column is turned into a dictionary, whose entries are encoded once.

const (
	shortRowsMin  = 1024
	shortSlotBits = 11
)

// shortTexts finds the repeats among texts of up to eight bytes. It may miss some, which only costs time.
type shortTexts struct {
	slots [1 << shortSlotBits]shortSlot
	rows  []int32
}

type shortSlot struct {
	text uint64
	size int32 // of the text, plus one
	code int32
}

// number writes the entry of every row to codes, and returns the first row of each entry.
func (s *shortTexts) number(codes []int32, a *array.Binary) []int32 {
	clear(s.slots[:])
	s.rows = slices.Grow(s.rows[:0], len(codes))[:len(codes)]
	offsets, data, n := a.ValueOffsets()[:len(codes)+1], a.ValueBytes(), int32(0)
	for r := range codes {
		if at, size := int(offsets[r]-offsets[0]), offsets[r+1]-offsets[r]; size <= 8 && at+8 <= len(data) {
			text := binary.LittleEndian.Uint64(data[at:at+8:at+8]) & (1<<(8*uint(size)) - 1)
			slot := &s.slots[text*0x9e3779b97f4a7c15>>(64-shortSlotBits)]
			if slot.text == text && slot.size == size+1 {
				codes[r] = slot.code
				continue
			}
			*slot = shortSlot{text, size + 1, n}
		}
		codes[r], s.rows[n] = n, int32(r)
		n++
	}
	return s.rows[:n]
}

// encodeShort is encodeNumbers or encodeCategories for a long column of a text file. It reports false for any other, and
// for one with values that must be reported row by row.
func (e *Encoder) encodeShort(i int, f *schema.Field, c *Column, column arrow.Array) bool {
	a, ok := column.(*array.Binary)
	if !ok || a.Len() < shortRowsMin || a.NullN() > 0 || e.entries {
		return false
	}
	if e.short == nil {
		e.short = new(shortTexts)
	}
	c.ownCodes = slices.Grow(c.ownCodes[:0], a.Len())[:a.Len()]
	entries, d := e.short.number(c.ownCodes, a), &e.dicts[i]
	d.forget()
	d.of, d.repeats = nil, true
	d.placed = slices.Grow(d.placed[:0], len(entries))[:len(entries)]
	d.col.Keys = slices.Grow(d.col.Keys[:0], len(entries))[:len(entries)]
	d.col.weighed(len(entries))
	faults, events := len(e.Faults), len(e.Events)
	for n, row := range entries {
		d.col.Keys[n], d.col.Weights[n] = e.ofText(int(row), i, f, a.Value(int(row)))
		if len(e.Faults) > faults || len(e.Events) > events {
			e.Faults, e.Events = e.Faults[:faults], e.Events[:events]
			return false
		}
	}
	if !f.Numeric || f.Transform == schema.TransformBucket {
		d.col.Weights = nil
	}
	c.codes = c.ownCodes
	d.attach(c)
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
	return e.TextKey(row, i, f, v), 1
}
