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
func Shown(a arrow.Array, r int) string {
	text, _ := shown(a, r)
	return text
}

// ShownOf returns Shown for one array, whose type it looks at only once.
func ShownOf(a arrow.Array) func(r int) string {
	text := TextOf(a)
	return func(r int) string {
		if text == nil || a.IsNull(r) {
			return Shown(a, r)
		}
		return escapeBytes(text(r))
	}
}

// ShowRows sets dst[i*stride] to what Shown returns for rows[i]. The results share one allocation, unless they are long: one that is kept
// must not keep much memory of those that are dropped.
func ShowRows(dst []string, stride int, a arrow.Array, rows []int) {
	room := shownRooms.Get().(*[]byte)
	joined, ends := (*room)[:0], make([]int, 0, 128)
	if add := plainText(a); add != nil {
		for _, r := range rows {
			joined = append(add(joined, r), ' ') // or two halves of a letter could pass for one
			ends = append(ends, len(joined))
		}
	}
	if len(ends) == 0 || !utf8.Valid(joined) {
		joined, ends = joined[:0], ends[:0]
		for _, r := range rows {
			joined = append(append(joined, Shown(a, r)...), ' ')
			ends = append(ends, len(joined))
		}
	}
	const sharedBytesMax = 64 // of the average row
	all, from := "", 0
	if len(joined) <= sharedBytesMax*len(rows) {
		all = string(joined)
	}
	for i, end := range ends {
		if all != "" {
			dst[i*stride] = all[from : end-1]
		} else {
			dst[i*stride] = string(joined[from : end-1])
		}
		from = end
	}
	*room = joined
	shownRooms.Put(room)
}

var shownRooms = sync.Pool{New: func() any { return new([]byte) }}

// plainText returns what appends a value as Shown has it, provided that it is UTF-8. It returns nil unless an array has texts
// or the usual integers, and no null.
func plainText(a arrow.Array) func(dst []byte, r int) []byte {
	if a.NullN() > 0 {
		return nil
	}
	switch a := a.(type) {
	case *array.Int64:
		return func(dst []byte, r int) []byte { return strconv.AppendInt(dst, a.Value(r), 10) }
	case *array.Int32:
		return func(dst []byte, r int) []byte { return strconv.AppendInt(dst, int64(a.Value(r)), 10) }
	case *array.Dictionary:
		if entry := plainText(a.Dictionary()); entry != nil {
			return func(dst []byte, r int) []byte { return entry(dst, a.GetValueIndex(r)) }
		}
	}
	if text := TextOf(a); text != nil {
		return func(dst []byte, r int) []byte { return append(dst, text(r)...) }
	}
	return nil
}

// shown also reports whether the text is JSON as it stands.
func shown(a arrow.Array, r int) (text string, isJSON bool) {
	if a.IsNull(r) {
		return "", false
	}
	if at := TextOf(a); at != nil {
		return escapeBytes(at(r)), false
	}
	var parts []string
	switch a := a.(type) {
	case *array.Dictionary:
		return shown(a.Dictionary(), a.GetValueIndex(r))
	case array.ListLike:
		for lo, hi := a.ValueOffsets(r); lo < hi; lo++ {
			parts = append(parts, shownJSON(a.ListValues(), int(lo)))
		}
		return "[" + strings.Join(parts, ",") + "]", true
	case *array.Struct:
		for i, f := range a.DataType().(*arrow.StructType).Fields() {
			parts = append(parts, quote(f.Name)+":"+shownJSON(a.Field(i), r))
		}
		return "{" + strings.Join(parts, ",") + "}", true
	case *array.Float64:
		return shownFloat(a.Value(r), 64)
	case *array.Float32:
		return shownFloat(float64(a.Value(r)), 32)
	case *array.Timestamp:
		if text = string(TypedText(a)(nil, r)); a.DataType().(*arrow.TimestampType).TimeZone != "" {
			text += "Z"
		}
		return text, false
	}
	id := a.DataType().ID()
	if at := TypedText(a); at != nil {
		return string(at(nil, r)), arrow.IsDecimal(id) || id == arrow.DURATION
	}
	return a.ValueStr(r), arrow.IsInteger(id) || id == arrow.BOOL
}

func shownJSON(a arrow.Array, r int) string {
	text, isJSON := shown(a, r)
	switch {
	case a.IsNull(r):
		return "null"
	case isJSON:
		return text
	}
	return quote(text)
}

func quote(text string) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.Encode(text) // every text can be encoded
	return strings.TrimSuffix(b.String(), "\n")
}

// shownFloat uses an exponent only for extreme values: ids that pandas stores as floats stay readable.
func shownFloat(x float64, bits int) (text string, isJSON bool) {
	format := byte('f')
	if size := math.Abs(x); size != 0 && size < 1e-6 || size >= 1e21 {
		format = 'g'
	}
	return strconv.FormatFloat(x, format, -1, bits), !math.IsNaN(x) && !math.IsInf(x, 0)
}

// escapeBytes writes the bytes that are not UTF-8 as \xAB.
func escapeBytes(v []byte) string {
	if utf8.Valid(v) {
		return string(v)
	}
	var out []byte
	for len(v) > 0 {
		c, n := utf8.DecodeRune(v)
		if c == utf8.RuneError && n == 1 {
			out = fmt.Appendf(out, `\x%02X`, v[0])
		} else {
			out = append(out, v[:n]...)
		}
		v = v[n:]
	}
	return string(out)
}
