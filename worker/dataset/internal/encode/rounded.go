package encode

import (
	"bytes"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// A large id that was stored as a float has lost its last digits. It is one id with its neighbors, and the true id never matches
// it. So a record with such an id is bad.

// RoundedID is the fault of such a record.
const RoundedID = "the id is a floating-point number that is too large to hold all its digits: " +
	"store ids as integers or text (in pandas, Int64 keeps them despite missing values), or make the column numeric if it has amounts"

// Rounded reports whether a float of a width in bits is a whole number that may stand for several.
func Rounded(v float64, bits int) bool {
	exact := float64(1 << 53)
	switch bits {
	case 16:
		exact = 1 << 11
	case 32:
		exact = 1 << 24
	}
	return math.Abs(v) >= exact && !math.IsInf(v, 0)
}

// floatText matches whole numbers as programs write floats. Codes such as 12e345, +4930 and 17.25 do not match.
var floatText = regexp.MustCompile(`^-?[1-9]\d*(\.0+|[eE]\+\d+|\.\d+[eE]\+?\d+)$`)

// RoundedText reports whether a text is a float64 that is Rounded.
func RoundedText(text string) bool {
	if !strings.ContainsAny(text, ".+") {
		return false
	}
	text = strings.TrimSpace(text)
	return roundedNumber(text, 64) && floatText.MatchString(text)
}

func roundedNumber(text string, bits int) bool {
	x, err := decimal.Parse(text, 64)
	return err == nil && Rounded(x, bits)
}

// RoundedCell is Rounded for a value of a column, as cells.Shown has written it. Integers and decimals are exact.
func RoundedCell(a arrow.Array, text string) bool {
	stored := a.DataType()
	if dictionary, ok := stored.(*arrow.DictionaryType); ok {
		stored = dictionary.ValueType
	}
	if t, ok := stored.(arrow.FixedWidthDataType); ok && arrow.IsFloating(t.ID()) {
		return roundedNumber(text, t.BitWidth())
	}
	return !arrow.IsDecimal(stored.ID()) && RoundedText(text)
}

// largeDigits is the number of digits from which on a float64 may stand for several integers.
const largeDigits = 16

// idText returns the normal form of a categorical text in a row, which is empty for a missing value. It notes a rounded id.
func (e *Encoder) idText(row int, f *schema.Field, v []byte) []byte {
	n := e.Schema.Normal
	if n == nil || len(v) == 0 || n.Plain(v) {
		return v
	}
	normal := n.Unusual(&e.text, v)
	if len(normal) >= largeDigits && !bytes.Equal(normal, v) && RoundedText(string(v)) {
		e.faultRounded(row, f)
	}
	return normal
}

// checkFloatIDs notes the rounded ids in a column of floats.
func (e *Encoder) checkFloatIDs(f *schema.Field, a arrow.Array) error {
	bits := a.DataType().(arrow.FixedWidthDataType).BitWidth()
	values, err := e.Floats(a)
	for r, v := range values {
		e.CheckFloatID(r, f, v, bits)
	}
	return err
}

// CheckFloatID notes a float in a row of a categorical field if it is Rounded, unless it marks a missing value.
func (e *Encoder) CheckFloatID(row int, f *schema.Field, v float64, bits int) {
	if Rounded(v, bits) && !slices.Contains(f.Absent, e.FloatKey(f, v, max(bits, 32))) {
		e.faultRounded(row, f)
	}
}

func (e *Encoder) faultRounded(row int, f *schema.Field) {
	e.Fault(row, 1+f.Col, "in column %q, %s", f.Column, RoundedID)
}
