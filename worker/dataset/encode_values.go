package dataset

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"unsafe"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"

	"github.com/fathom-train/fathom/shard"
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
func (e *encoder) encodeCategories(i int, f *field, c *column, a arrow.Array) error {
	n := a.Len()
	c.keys = slices.Grow(c.keys, n)[:n]
	missing := f.hash.Missing()
	if at := textOf(a); at != nil {
		_, raw := a.(*array.FixedSizeBinary)
		for r := range n {
			if c.keys[r] = missing; a.IsValid(r) {
				v := at(r)
				if !raw {
					v = e.value(r, i, v)
				}
				if len(v) > 0 {
					c.keys[r] = f.hash.Bytes(v)
				}
			}
		}
		return nil
	}
	if err := e.encodeTyped(i, f, c, a); err != nil {
		return err
	}
	if len(f.absent) > 0 {
		for r, k := range c.keys {
			if slices.Contains(f.absent, k) {
				c.keys[r] = missing
			}
		}
	}
	return nil
}

// value returns the normal form of a text of a row, empty when it means that there is
// no value.
func (e *encoder) value(row, i int, v []byte) []byte {
	n := e.schema.normal
	if n == nil || len(v) == 0 || n.plain(v) {
		return v
	}
	normal := n.unusual(&e.text, v)
	if len(normal) >= largeDigits && bytes.ContainsAny(v, ".eE") {
		if x, err := strconv.ParseFloat(string(normal), 64); err == nil && math.Abs(x) >= 1<<53 {
			e.event(row, i, oddLarge, 1)
		}
	}
	return normal
}

// largeDigits is the number of digits from which on a float64 may stand for several
// integers.
const largeDigits = 16

// encodeTyped encodes one value per row of a column that is not text.
func (e *encoder) encodeTyped(i int, f *field, c *column, a arrow.Array) error {
	n, missing := len(c.keys), f.hash.Missing()
	if ok := e.encodeInts(i, f, c, a); ok {
		return nil
	}
	switch a := a.(type) {
	case *array.Boolean:
		values := [2]shard.Key{f.hash.String("false"), f.hash.String("true")}
		for r := range n {
			if c.keys[r] = missing; a.IsValid(r) {
				c.keys[r] = values[0]
				if a.Value(r) {
					c.keys[r] = values[1]
				}
			}
		}
		return nil
	case *array.Float64, *array.Float32, *array.Float16:
		bits := a.DataType().(arrow.FixedWidthDataType).BitWidth()
		values, err := e.floats(a)
		exact := map[int]float64{16: 1 << 11, 32: 1 << 24, 64: 1 << 53}[bits]
		for r, v := range values {
			c.keys[r] = e.floatKey(f, v, max(bits, 32))
			if math.Abs(v) >= exact && v == math.Trunc(v) {
				e.event(r, i, oddLarge, 1)
			}
		}
		return err
	case *array.Null:
		for r := range n {
			c.keys[r] = missing
		}
		return nil
	}
	text := typedText(a)
	if text == nil {
		return unsupported(a)
	}
	var buf []byte
	for r := range n {
		if c.keys[r] = missing; a.IsValid(r) {
			buf = text(buf[:0], r)
			if v := e.value(r, i, buf); len(v) > 0 {
				c.keys[r] = f.hash.Bytes(v)
			}
		}
	}
	return nil
}

// floatKey returns the key of a float of that many bits.
func (e *encoder) floatKey(f *field, v float64, bits int) shard.Key {
	if math.IsNaN(v) {
		return f.hash.Missing()
	}
	if v == 0 && e.schema.normal != nil {
		v = 0 // not -0
	}
	var buf [400]byte
	return f.hash.Bytes(appendFloatText(buf[:0], v, bits))
}

// encodeInts encodes an integer column, or reports that it is none.
func (e *encoder) encodeInts(i int, f *field, c *column, a arrow.Array) bool {
	if e.memo == nil {
		e.memo = make([]*intMemo, len(e.cols))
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
		intKeys(m, f, c.keys, a, a.Int8Values())
	case *array.Int16:
		intKeys(m, f, c.keys, a, a.Int16Values())
	case *array.Int32:
		intKeys(m, f, c.keys, a, a.Int32Values())
	case *array.Int64:
		intKeys(m, f, c.keys, a, a.Int64Values())
	case *array.Uint8:
		intKeys(m, f, c.keys, a, a.Uint8Values())
	case *array.Uint16:
		intKeys(m, f, c.keys, a, a.Uint16Values())
	case *array.Uint32:
		intKeys(m, f, c.keys, a, a.Uint32Values())
	case *array.Uint64:
		uintKeys(f, c.keys, a)
	default:
		return false
	}
	return true
}

// intKeys hashes integers that fit an int64. Those without a memo are all different, and none is null.
func intKeys[T int8 | int16 | int32 | int64 | uint8 | uint16 | uint32](m *intMemo, f *field, keys []shard.Key, a arrow.Array, values []T) {
	missing, nulls := f.hash.Missing(), a.NullN() > 0
	if m == nil {
		for r, v := range values {
			keys[r] = f.hash.Int(int64(v))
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
			m.used[s], m.from[s], m.key[s] = true, u, f.hash.Int(int64(v))
		}
		keys[r] = m.key[s]
	}
}

// uintKeys hashes integers up to 2^64-1.
func uintKeys(f *field, keys []shard.Key, a *array.Uint64) {
	var buf [20]byte
	for r, v := range a.Uint64Values() {
		if keys[r] = f.hash.Missing(); a.IsValid(r) {
			keys[r] = f.hash.Bytes(strconv.AppendUint(buf[:0], v, 10))
		}
	}
}

// textOf returns the access to the values of a text or binary column, nil for
// other types. What it returns aliases the column.
func textOf(a arrow.Array) func(int) []byte {
	switch a := a.(type) {
	case *array.Binary:
		return a.Value
	case *array.LargeBinary:
		return a.Value
	case *array.FixedSizeBinary:
		return a.Value
	case *array.String:
		return func(i int) []byte { return unsafeBytes(a.Value(i)) }
	case *array.LargeString:
		return func(i int) []byte { return unsafeBytes(a.Value(i)) }
	case *array.StringView:
		return func(i int) []byte { return unsafeBytes(a.Value(i)) }
	case *array.BinaryView:
		return a.Value
	}
	return nil
}

func unsupported(a arrow.Array) error {
	return fmt.Errorf("type %s is not supported; store text, integers, floats, bools, or dictionaries or lists of these", a.DataType())
}

// unsafeString and unsafeBytes reinterpret memory that nobody writes to.
func unsafeString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
func unsafeBytes(s string) []byte  { return unsafe.Slice(unsafe.StringData(s), len(s)) }
