// Package normal gives all spellings of one value the same text, whichever program wrote them, and knows which texts
// mean that a value is missing.
package normal

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/unicode15"
	"github.com/fathom-train/fathom/shard"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
	"github.com/fathom-train/fathom/worker/dataset/internal/tokens"
)

// Normalizer gives the spellings of one categorical value one text, whatever program
// wrote them. What it does (job.RulesNormal):
//
//   - white space around a value goes, and a byte order mark; a no-break space within it
//     is a space;
//   - accents are composed (NFC of Unicode 15.0);
//   - numbers lose what says only how they were stored: 17.0, 1.7e1 and 1.7E+01 are
//     17, -0 is 0. Texts that may be codes stay: 007, 1.10, 1e5, +5;
//   - True and TRUE are true, False and FALSE are false, as a column of bools has it;
//   - some texts mean that there is no value;
//   - from job.RulesPortable on, ISO 8601 timestamps are written as a column of them has it.
//
// A nil normalizer leaves every text as it is (job.RulesFirst).
type Normalizer struct {
	// Placeholders says that NA and ? are missing where they can be nothing else: see IsPlaceholder.
	Placeholders bool

	timestamps bool
	missing    map[string]bool // in their normal form
	Numbers    []float64       // those that are numbers
	longest    int             // of the texts that are looked up as a whole
	// begins tells, by the first byte of a text, what may change it.
	begins [256]byte
}

// What may change a text, for normalizer.begins and, but for changesWhole, textBytes.
const (
	changesAny    = 1 << iota // its first byte
	changesWhole              // a text as a whole, when it is short
	changesHigh               // bytes that are not ASCII
	changesNumber             // a point or a sign within a number
)

// textBytes reports what a byte within a text may change.
var textBytes = func() (t [256]byte) {
	for b := range t {
		switch {
		case b >= utf8.RuneSelf:
			t[b] = changesHigh
		case b == '.' || b == '+' || b == '-':
			t[b] = changesNumber
		}
	}
	return t
}()

// New takes the texts that mean that a value is missing; without any it
// takes the default ones. rules is job.Data.Rules.
func New(missing []string, rules int) *Normalizer {
	if len(missing) == 0 {
		missing = job.MissingTexts()
	}
	n := &Normalizer{timestamps: rules >= job.RulesPortable, missing: map[string]bool{}, longest: len("FALSE")}
	for b := range n.begins {
		n.begins[b] = changesHigh
		switch {
		case b <= ' ' || b == 0x7f || b >= utf8.RuneSelf:
			n.begins[b] = changesAny
		case b >= '0' && b <= '9' || b == '-':
			n.begins[b] |= changesNumber
		}
	}
	n.begins['T'] |= changesWhole
	n.begins['F'] |= changesWhole
	for _, text := range missing {
		v := n.form(new([]byte), []byte(text))
		if len(v) == 0 {
			continue
		}
		n.missing[string(v)] = true
		n.begins[v[0]] |= changesWhole
		n.longest = max(n.longest, len(v))
		if x, err := decimal.Parse(string(v), 64); err == nil {
			n.Numbers = append(n.Numbers, x)
		}
	}
	return n
}

// Value returns the normal form of a text, nil when it means that there is no value.
// What it returns aliases v or buf.
func (n *Normalizer) Value(buf *[]byte, v []byte) []byte {
	if n == nil || len(v) == 0 || n.Plain(v) {
		return v
	}
	return n.Unusual(buf, v)
}

// Unusual is value for texts that are not plain.
func (n *Normalizer) Unusual(buf *[]byte, v []byte) []byte {
	v = n.form(buf, v)
	if len(v) == 0 || n.begins[v[0]]&changesWhole != 0 && len(v) <= n.longest && n.missing[string(v)] {
		return nil
	}
	return v
}

// Keys returns the keys of the numbers and bools that mean that a value is missing, for
// columns that are not text.
func (n *Normalizer) Keys(h shard.Hasher) []shard.Key {
	if n == nil {
		return nil
	}
	var keys []shard.Key
	for v := range n.missing {
		if v[0] == '-' || v[0] >= '0' && v[0] <= '9' || v == "true" || v == "false" {
			keys = append(keys, h.String(v))
		}
	}
	return keys
}

// Plain tells at the cost of one look at the bytes that a text, which is not empty, is
// its own normal form. It knows nearly all that are.
func (n *Normalizer) Plain(v []byte) bool {
	begins := n.begins[v[0]]
	if begins&changesAny != 0 || v[len(v)-1] <= ' ' || begins&changesWhole != 0 && len(v) <= n.longest {
		return false
	}
	if len(v) < 8 {
		var all byte
		for _, b := range v {
			all |= textBytes[b]
		}
		return all&begins == 0
	}
	// Eight bytes at a time, the last ones a second time.
	const high, ones = 0x8080808080808080, 0x0101010101010101
	var all, marks uint64
	for i := 0; ; i += 8 {
		i = min(i, len(v)-8)
		w := binary.LittleEndian.Uint64(v[i:])
		all |= w
		marks |= hasZero(w&(0xf8*ones) ^ 0x28*ones) // one of ()*+,-./
		if i == len(v)-8 {
			break
		}
	}
	return all&high == 0 && (marks == 0 || begins&changesNumber == 0)
}

// hasZero is not 0 when a byte of w is 0.
func hasZero(w uint64) uint64 { return (w - 0x0101010101010101) &^ w & 0x8080808080808080 }

// form is value without the texts that mean that there is none.
func (n *Normalizer) form(buf *[]byte, v []byte) []byte {
	if tokens.IsASCII(cells.UnsafeString(v)) {
		v = bytes.TrimSpace(v)
	} else {
		if !utf8.Valid(v) {
			return v // bytes of a binary column
		}
		v = bytes.TrimFunc(v, BlankRune)
		if bytes.Contains(v, noBreakSpace) {
			v = bytes.ReplaceAll(v, noBreakSpace, []byte{' '})
		}
		if !norm.NFC.IsNormal(v) {
			return []byte(unicode15.NFC(string(v)))
		}
	}
	switch string(v) {
	case "True", "TRUE":
		return []byte("true")
	case "False", "FALSE":
		return []byte("false")
	}
	if n.timestamps {
		if t := plainTimestamp(buf, v); t != nil {
			return t
		}
	}
	return plainNumber(buf, v)
}

// noBreakSpace is in text that was copied from a web page.
var noBreakSpace = []byte("\u00a0")

// BlankRune reports whether a character is trimmed from the ends of values and names.
func BlankRune(r rune) bool { return unicode.IsSpace(r) || r == byteOrderMark }

const byteOrderMark = '\ufeff'

// Bounds of what plainNumber takes for a number: every float64 is within them.
const (
	numberBytesMax = 400
	exponentMax    = 400
)

// plainNumber writes a number as a column of numbers has it, as AppendFloatText does,
// but exactly: no digit goes through a float64. A text that is no such number is
// returned as it is.
func plainNumber(buf *[]byte, v []byte) []byte {
	rest, negative := bytes.CutPrefix(v, []byte{'-'})
	whole := decimal.LeadingDigits(rest)
	if len(whole) == 0 || len(whole) > 1 && whole[0] == '0' || len(v) > numberBytesMax {
		return v
	}
	rest = rest[len(whole):]
	var fraction []byte
	if len(rest) > 0 && rest[0] == '.' {
		if fraction = decimal.LeadingDigits(rest[1:]); len(fraction) == 0 {
			return v
		}
		rest = rest[1+len(fraction):]
	}
	exponent, ok := exponentOf(rest, fraction != nil)
	if !ok {
		return v
	}
	significant := bytes.TrimRight(fraction, "0")
	if len(rest) == 0 && len(significant) > 0 {
		return v // 1.10 may be a version
	}
	if len(rest) == 0 && !(negative && whole[0] == '0') {
		return v[:len(v)-len(fraction)-min(1, len(fraction))]
	}
	return appendShifted(buf, negative, append(slices.Clip(whole), significant...), len(whole)+exponent)
}

// exponentOf parses the exponent at the end of a number: none, or one that programs
// write. Without a point and a sign the text may be a code, such as 1e5.
func exponentOf(v []byte, point bool) (exponent int, ok bool) {
	if len(v) == 0 {
		return 0, true
	}
	if v[0] != 'e' && v[0] != 'E' || len(v) < 2 {
		return 0, false
	}
	signed := v[1] == '+' || v[1] == '-'
	if !point && !signed {
		return 0, false
	}
	exponent, err := strconv.Atoi(string(v[1:]))
	return exponent, err == nil && exponent <= exponentMax && exponent >= -exponentMax
}

// appendShifted writes digits with a point before the one at index point.
func appendShifted(buf *[]byte, negative bool, digits []byte, point int) []byte {
	for len(digits) > 0 && digits[0] == '0' {
		digits, point = digits[1:], point-1
	}
	digits = bytes.TrimRight(digits, "0")
	out := (*buf)[:0]
	switch {
	case len(digits) == 0:
		return append(out, '0')
	case negative:
		out = append(out, '-')
	}
	if point <= 0 {
		out = append(out, "0."...)
		out = append(out, bytes.Repeat([]byte{'0'}, -point)...)
		out = append(out, digits...)
	} else if point >= len(digits) {
		out = append(out, digits...)
		out = append(out, bytes.Repeat([]byte{'0'}, point-len(digits))...)
	} else {
		out = append(append(append(out, digits[:point]...), '.'), digits[point:]...)
	}
	*buf = out
	return out
}
