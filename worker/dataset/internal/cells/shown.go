package cells

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
)

// Shown returns a value as the file has it, without loss, and the empty text for null. Lists and structs are JSON.
func Shown(a arrow.Array, r int) string { return ShownOf(a)(r) }

// ShownOf returns Shown for one array, whose type it looks at only once.
func ShownOf(a arrow.Array) func(r int) string {
	show := showerOf(a)
	return func(r int) string {
		text, _ := show(nil, r)
		return UnsafeString(text)
	}
}

// ShowRows sets dst[i*stride] to what Shown returns for rows[i]. The results share one allocation, unless they are long: one that is kept
// must not keep much memory of those that are dropped.
func ShowRows(dst []string, stride int, a arrow.Array, rows []int) {
	room := shownRooms.Get().(*[]byte)
	joined, ends := (*room)[:0], make([]int, 0, 128)
	show := showerOf(a)
	for _, r := range rows {
		joined, _ = show(joined, r)
		ends = append(ends, len(joined))
	}
	const sharedBytesMax = 64 // of the average row
	all, from := "", 0
	if len(joined) <= sharedBytesMax*len(rows) {
		all = string(joined)
	}
	for i, end := range ends {
		if all != "" {
			dst[i*stride] = all[from:end]
		} else {
			dst[i*stride] = string(joined[from:end])
		}
		from = end
	}
	*room = joined
	shownRooms.Put(room)
}

var shownRooms = sync.Pool{New: func() any { return new([]byte) }}

// shower appends what Shown returns for a row, and reports whether that is JSON as it stands.
type shower func(dst []byte, r int) (_ []byte, isJSON bool)

func showerOf(a arrow.Array) shower {
	show := showerOfPresent(a)
	return func(dst []byte, r int) ([]byte, bool) {
		if a.IsNull(r) {
			return dst, false
		}
		return show(dst, r)
	}
}

// showerOfPresent is showerOf for the rows that are not null.
func showerOfPresent(a arrow.Array) shower {
	if text := TextOf(a); text != nil {
		return func(dst []byte, r int) ([]byte, bool) { return appendEscaped(dst, text(r)), false }
	}
	switch a := a.(type) {
	case *array.Dictionary:
		entry := showerOf(a.Dictionary())
		return func(dst []byte, r int) ([]byte, bool) { return entry(dst, a.GetValueIndex(r)) }
	case array.ListLike:
		return showerOfLists(a)
	case *array.Struct:
		return showerOfStructs(a)
	case *array.Int64:
		return func(dst []byte, r int) ([]byte, bool) { return strconv.AppendInt(dst, a.Value(r), 10), true }
	case *array.Int32:
		return func(dst []byte, r int) ([]byte, bool) { return strconv.AppendInt(dst, int64(a.Value(r)), 10), true }
	case *array.Float64:
		return func(dst []byte, r int) ([]byte, bool) { return appendShownFloat(dst, a.Value(r), 64) }
	case *array.Float32:
		return func(dst []byte, r int) ([]byte, bool) { return appendShownFloat(dst, float64(a.Value(r)), 32) }
	}
	id, zone := a.DataType().ID(), ""
	if t, ok := a.DataType().(*arrow.TimestampType); ok && t.TimeZone != "" {
		zone = "Z"
	}
	if typed := TypedText(a); typed != nil {
		isJSON := arrow.IsDecimal(id) || id == arrow.DURATION
		return func(dst []byte, r int) ([]byte, bool) { return append(typed(dst, r), zone...), isJSON }
	}
	isJSON := arrow.IsInteger(id) || id == arrow.BOOL
	return func(dst []byte, r int) ([]byte, bool) { return append(dst, a.ValueStr(r)...), isJSON }
}

func showerOfLists(a array.ListLike) shower {
	item := jsonOf(a.ListValues())
	return func(dst []byte, r int) ([]byte, bool) {
		dst = append(dst, '[')
		lo, hi := a.ValueOffsets(r)
		for at := lo; at < hi; at++ {
			if at > lo {
				dst = append(dst, ',')
			}
			dst = item(dst, int(at))
		}
		return append(dst, ']'), true
	}
}

func showerOfStructs(a *array.Struct) shower {
	var names []string
	var members []func(dst []byte, r int) []byte
	for i, f := range a.DataType().(*arrow.StructType).Fields() {
		names = append(names, quote(f.Name)+":")
		members = append(members, jsonOf(a.Field(i)))
	}
	return func(dst []byte, r int) ([]byte, bool) {
		dst = append(dst, '{')
		for i, member := range members {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = member(append(dst, names[i]...), r)
		}
		return append(dst, '}'), true
	}
}

// jsonOf returns what appends a row as JSON.
func jsonOf(a arrow.Array) func(dst []byte, r int) []byte {
	show := showerOfPresent(a)
	return func(dst []byte, r int) []byte {
		if a.IsNull(r) {
			return append(dst, "null"...)
		}
		from := len(dst)
		dst, isJSON := show(dst, r)
		if isJSON {
			return dst
		}
		return append(dst[:from], quote(string(dst[from:]))...)
	}
}

func quote(text string) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.Encode(text) // every text can be encoded
	return strings.TrimSuffix(b.String(), "\n")
}

// appendShownFloat uses an exponent only for extreme values: ids that pandas stores as floats stay readable.
func appendShownFloat(dst []byte, x float64, bits int) (_ []byte, isJSON bool) {
	format := byte('f')
	if size := math.Abs(x); size != 0 && size < 1e-6 || size >= 1e21 {
		format = 'g'
	}
	return strconv.AppendFloat(dst, x, format, -1, bits), !math.IsNaN(x) && !math.IsInf(x, 0)
}

// appendEscaped writes the bytes that are not UTF-8 as \xAB.
func appendEscaped(dst, v []byte) []byte {
	if utf8.Valid(v) {
		return append(dst, v...)
	}
	for len(v) > 0 {
		c, n := utf8.DecodeRune(v)
		if c == utf8.RuneError && n == 1 {
			dst = fmt.Appendf(dst, `\x%02X`, v[0])
		} else {
			dst = append(dst, v[:n]...)
		}
		v = v[n:]
	}
	return dst
}
