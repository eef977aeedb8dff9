package encode

import (
	"math"
	"slices"
	"strconv"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/normal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// intMemo remembers the keys of recent integers: hashing one as decimal text
// costs more than looking it up, and few values make up most of a column.
type intMemo struct {
	used [memoSlots]bool
	from [memoSlots]uint64
	key  [memoSlots]shard.Key
}

const memoSlots = 1024

// encodeCategories encodes one value per row.
func (e *Encoder) encodeCategories(i int, f *schema.Field, c *Column, a arrow.Array) error {
	n := a.Len()
	c.Keys = slices.Grow(c.Keys, n)[:n]
	if arrow.IsFloating(a.DataType().ID()) {
		if err := e.checkFloatIDs(f, a); err != nil {
			return err
		}
	}
	if f.Speller != nil {
		return e.encodeSpelled(f, c, a)
	}
	if e.encodeShort(i, f, c, a) {
		return nil
	}
	missing := f.Hash.Missing()
	if at := cells.TextOf(a); at != nil {
		_, raw := a.(*array.FixedSizeBinary)
		for r := range n {
			if c.Keys[r] = missing; a.IsValid(r) {
				v := at(r)
				if !raw {
					v = e.idText(r, f, v)
				}
				if len(v) > 0 {
					c.Keys[r] = f.Hash.Bytes(v)
				}
			}
		}
		return nil
	}
	if err := e.encodeTyped(i, f, c, a); err != nil {
		return err
	}
	if len(f.Absent) > 0 {
		for r, k := range c.Keys {
			if slices.Contains(f.Absent, k) {
				c.Keys[r] = missing
			}
		}
	}
	return nil
}

// encodeTyped encodes one value per row of a column that is not text.
func (e *Encoder) encodeTyped(i int, f *schema.Field, c *Column, a arrow.Array) error {
	n, missing := len(c.Keys), f.Hash.Missing()
	if e.encodeInts(i, f, c, a) {
		return nil
	}
	switch a := a.(type) {
	case *array.Boolean:
		values := [2]shard.Key{f.Hash.String("false"), f.Hash.String("true")}
		for r := range n {
			if c.Keys[r] = missing; a.IsValid(r) {
				c.Keys[r] = values[0]
				if a.Value(r) {
					c.Keys[r] = values[1]
				}
			}
		}
		return nil
	case *array.Float64, *array.Float32, *array.Float16:
		bits := a.DataType().(arrow.FixedWidthDataType).BitWidth()
		values, err := e.Floats(a)
		for r, v := range values {
			c.Keys[r] = e.FloatKey(f, v, max(bits, 32))
		}
		return err
	}
	return e.encodeSpelled(f, c, a) // dates, times, decimals, and columns of nulls
}

// FloatKey returns the key of a float of that many bits.
func (e *Encoder) FloatKey(f *schema.Field, v float64, bits int) shard.Key {
	if math.IsNaN(v) {
		return f.Hash.Missing()
	}
	if v == 0 && e.Schema.Normal != nil {
		v = 0 // not -0
	}
	var buf [400]byte
	return f.Hash.Bytes(normal.AppendFloatText(buf[:0], v, bits))
}

// encodeInts encodes an integer column, or reports that it is none.
func (e *Encoder) encodeInts(i int, f *schema.Field, c *Column, a arrow.Array) bool {
	if e.memo == nil {
		e.memo = make([]*intMemo, len(e.Cols))
	}
	if e.memo[i] == nil {
		e.memo[i] = new(intMemo)
	}
	m := e.memo[i]
	if e.entries && a.NullN() == 0 {
		m = nil
	}
	switch a := a.(type) {
	case *array.Int8:
		intKeys(m, f, c.Keys, a, a.Int8Values())
	case *array.Int16:
		intKeys(m, f, c.Keys, a, a.Int16Values())
	case *array.Int32:
		intKeys(m, f, c.Keys, a, a.Int32Values())
	case *array.Int64:
		intKeys(m, f, c.Keys, a, a.Int64Values())
	case *array.Uint8:
		intKeys(m, f, c.Keys, a, a.Uint8Values())
	case *array.Uint16:
		intKeys(m, f, c.Keys, a, a.Uint16Values())
	case *array.Uint32:
		intKeys(m, f, c.Keys, a, a.Uint32Values())
	case *array.Uint64: // up to 2^64-1
		var buf [20]byte
		for r, v := range a.Uint64Values() {
			if c.Keys[r] = f.Hash.Missing(); a.IsValid(r) {
				c.Keys[r] = f.Hash.Bytes(strconv.AppendUint(buf[:0], v, 10))
			}
		}
	default:
		return false
	}
	return true
}

// intKeys hashes integers that fit an int64. Those without a memo are all different, and none is null.
func intKeys[T int8 | int16 | int32 | int64 | uint8 | uint16 | uint32](m *intMemo, f *schema.Field, keys []shard.Key, a arrow.Array, values []T) {
	missing, nulls := f.Hash.Missing(), a.NullN() > 0
	if m == nil {
		for r, v := range values {
			keys[r] = f.Hash.Int(int64(v))
		}
		return
	}
	for r, v := range values {
		if nulls && a.IsNull(r) {
			keys[r] = missing
			continue
		}
		u := uint64(int64(v))
		s := (u ^ u>>10) % memoSlots
		if !m.used[s] || m.from[s] != u {
			m.used[s], m.from[s], m.key[s] = true, u, f.Hash.Int(int64(v))
		}
		keys[r] = m.key[s]
	}
}
