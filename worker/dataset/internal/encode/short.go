package encode

import (
	"encoding/binary"
	"math"
	"math/bits"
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
	shortRowsMax  = 8192
	shortSlotBits = 13
)

// shortTexts finds the repeats among texts of up to eight bytes. It may miss some, which only costs time.
type shortTexts struct {
	// slots has the latest entry with each hash of a word. words and rows are by entry.
	slots [1 << shortSlotBits]uint16
	words []uint64
	rows  []int32
	// byKey is a hash table of 1 + an entry, and same has the first entry with the key of each.
	byKey [4 * shortRowsMax]uint16
	same  []int32
}

// A short text is one word, whose highest byte is its length plus 1. A text of eight bytes needs that byte itself, so it counts as
// short only if the byte is larger than any such mark. Any other text gets its row as a word, whose highest byte is 0.
var (
	shortMasks = [...]uint64{0, 1<<8 - 1, 1<<16 - 1, 1<<24 - 1, 1<<32 - 1, 1<<40 - 1, 1<<48 - 1, 1<<56 - 1, 1<<64 - 1}
	shortMarks = [...]uint64{1 << 56, 2 << 56, 3 << 56, 4 << 56, 5 << 56, 6 << 56, 7 << 56, 8 << 56, 0}
	shortLeast = [...]uint64{8: 9 << 56}
)

// number writes the entry of every row to codes, and returns the first row of each entry.
func (s *shortTexts) number(codes []int32, a *array.Binary) []int32 {
	clear(s.slots[:])
	s.rows = slices.Grow(s.rows[:0], len(codes))[:len(codes)]
	s.words = slices.Grow(s.words[:0], len(codes))[:len(codes)]
	offsets, data, n := a.ValueOffsets()[:len(codes)+1], a.ValueBytes(), 0
	rows, words, first := s.rows[:len(codes)], s.words[:len(codes)], offsets[0]
	for r := range codes {
		word := uint64(r)
		if at, size := int(offsets[r]-first), uint(offsets[r+1]-offsets[r]); size <= 8 && at+8 <= len(data) {
			if text := binary.LittleEndian.Uint64(data[at:at+8:at+8])&shortMasks[size] | shortMarks[size]; text >= shortLeast[size] {
				word = text
			}
		}
		// Every row is written as the next entry, and stays there only if it is new. A branch would often be mispredicted.
		words[n], rows[n] = word, int32(r)
		slot := &s.slots[word*0x9e3779b97f4a7c15>>(64-shortSlotBits)]
		code := int(*slot)
		differs := words[code] ^ word
		code ^= (code ^ n) & int(int64(differs|-differs)>>63)
		*slot, codes[r] = uint16(code), int32(code)
		isNew := 0
		if code == n {
			isNew = 1
		}
		n += isNew
	}
	return rows[:n]
}

// unite gives one code to all entries with the same key. That is cheaper here than in the builder, which has a hash table for
// each field and so finds none in the processor's cache.
func (s *shortTexts) unite(codes []int32, keys []shard.Key) {
	slots := s.byKey[:min(len(s.byKey), 8<<bits.Len(uint(len(keys))))]
	clear(slots)
	same := slices.Grow(s.same[:0], len(keys))[:len(keys)]
	for n, k := range keys {
		at := int(k) & (len(slots) - 1)
		for slots[at] != 0 && keys[slots[at]-1] != k {
			at = (at + 1) & (len(slots) - 1)
		}
		if slots[at] == 0 {
			slots[at] = uint16(n + 1)
		}
		same[n] = int32(slots[at] - 1)
	}
	for r, code := range codes {
		codes[r] = same[code]
	}
	s.same = same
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
		d.col.Keys[n], d.col.Weights[n] = e.ofText(int(row), f, a.Value(int(row)))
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
	if len(e.Out.labels) == 0 && len(entries) <= shortRowsMax { // no earlier record batch of the unit has the same keys
		e.short.unite(c.codes, d.col.Keys)
		d.repeats = false
	}
	return true
}

// ofText encodes the text of one row.
func (e *Encoder) ofText(row int, f *schema.Field, v []byte) (shard.Key, float32) {
	if f.Numeric && len(v) > 0 {
		x := e.TextNumber(row, f, v)
		if n := e.Schema.Normal; n != nil && n.Absent(x) {
			x = math.NaN()
		}
		return e.Number(row, f, x)
	}
	return e.TextKey(row, f, v), 1
}
