package normal

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// Absent reports whether a number means that there is none.
func (n *Normalizer) Absent(x float64) bool { return n != nil && slices.Contains(n.Numbers, x) }

// IsPlaceholder reports whether a text stands for no value in a column of numbers, times or labels. As a category, it is a value.
func (n *Normalizer) IsPlaceholder(v []byte) bool {
	if n == nil || !n.Placeholders {
		return false
	}
	v = bytes.TrimSpace(v)
	return string(v) == "NA" || string(v) == "?"
}

// Number parses a number; a text that means that there is none is NaN, and a bool is 1
// or 0, as in a column of bools.
func (n *Normalizer) Number(buf *[]byte, v []byte) (float64, error) {
	if n == nil {
		return decimal.Declared(cells.UnsafeString(v), 64)
	}
	if v[0] <= '9' {
		if x, err := decimal.Parse(cells.UnsafeString(v), 64); err == nil { // 12_3 may be listed as missing, and 123 is not then
			return x, nil
		}
	}
	text := n.Label(buf, v)
	if text == "" {
		return math.NaN(), nil
	}
	return decimal.Declared(text, 64)
}

// Remedy says what to do about a text that is no number.
func (n *Normalizer) Remedy(text string) string {
	switch {
	case n == nil:
		return ""
	case strings.Contains(text, ",") && strings.Trim(text, "0123456789+-., ") == "":
		return `, such as 1234.5; for decimal commas in a CSV file, set data.decimal to "," (or pass --decimal ,)`
	case strings.ContainsFunc(text, func(r rune) bool { return r == '%' || unicode.Is(unicode.Sc, r) }):
		return ", such as 1234.5: write it without a currency or percent sign"
	case strings.ContainsAny(text, "0123456789"):
		return ", such as 1234.5"
	}
	return "; if it means that there is none, list it in data.missing"
}

// Label returns the normal form of a label, with true as 1 and false as 0.
func (n *Normalizer) Label(buf *[]byte, v []byte) string {
	if n == nil {
		return string(v)
	}
	if n.IsPlaceholder(v) {
		return ""
	}
	text := string(n.Value(buf, v))
	if number, signed := strings.CutPrefix(text, "+"); signed {
		text = string(n.Value(buf, []byte(number)))
	}
	switch text {
	case "true":
		return "1"
	case "false":
		return "0"
	}
	return text
}

// AppendFloatText appends the text a float has as a category: its shortest
// decimal form without exponent, so that 3.0 is "3".
func AppendFloatText(dst []byte, x float64, bits int) []byte {
	return strconv.AppendFloat(dst, x, 'f', -1, bits)
}
