// Package decimal reads the numbers of data files. Go's own syntax also has underscores between digits and hexadecimal floats, by which
// an id such as 1042_88213 would be a number.
package decimal

import (
	"strconv"
	"strings"
)

// Parser is Parse or Declared.
type Parser func(text string, bits int) (float64, error)

// Parse is strconv.ParseFloat for decimal numbers, infinity and NaN. Use it to find out whether a text is a number.
func Parse(text string, bits int) (float64, error) {
	if x, ok := short(text); ok && bits == 64 {
		return x, nil
	}
	for _, c := range []byte(text) {
		if c == '_' || c == 'x' || c == 'X' {
			return 0, &strconv.NumError{Func: "ParseFloat", Num: strings.Clone(text), Err: strconv.ErrSyntax}
		}
	}
	return strconv.ParseFloat(text, bits)
}

// exactDigits is how many decimal digits a float64 always holds.
const exactDigits = 15

var powersOfTen = [exactDigits]float64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14}

// short reads up to exactDigits digits with an optional minus and point. Most numbers of a log are such, and strconv takes far
// longer for them. The digits and the power of ten are exact, so their quotient is rounded as strconv rounds.
func short(text string) (x float64, ok bool) {
	digits, negative := strings.CutPrefix(text, "-")
	if digits == "" || len(digits) > exactDigits || digits == "." {
		return 0, false
	}
	var n int64
	decimals := -1
	for i, c := range []byte(digits) {
		switch {
		case '0' <= c && c <= '9':
			n = 10*n + int64(c-'0')
		case c == '.' && decimals < 0:
			decimals = len(digits) - 1 - i
		default:
			return 0, false
		}
	}
	x = float64(n)
	if decimals > 0 {
		x /= powersOfTen[decimals]
	}
	if negative {
		x = -x
	}
	return x, true
}

// Declared is Parse for a value that a job has declared to be a number. It also takes Go's syntax, with which released models
// were trained.
func Declared(text string, bits int) (float64, error) { return strconv.ParseFloat(text, bits) }

// LeadingDigits returns the digits that a text begins with.
func LeadingDigits(v []byte) []byte {
	n := 0
	for n < len(v) && v[n] >= '0' && v[n] <= '9' {
		n++
	}
	return v[:n]
}
