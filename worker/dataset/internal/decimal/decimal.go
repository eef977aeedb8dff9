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
	if n, ok := whole(text); ok && bits == 64 {
		return float64(n), nil
	}
	if strings.ContainsAny(text, "_xX") {
		return 0, &strconv.NumError{Func: "ParseFloat", Num: strings.Clone(text), Err: strconv.ErrSyntax}
	}
	return strconv.ParseFloat(text, bits)
}

// whole reads up to 15 digits, which a float64 holds exactly. Most numbers of a log are such, and strconv takes far longer for them.
func whole(text string) (n int64, ok bool) {
	if text == "" || len(text) > 15 {
		return 0, false
	}
	for _, c := range []byte(text) {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = 10*n + int64(c-'0')
	}
	return n, true
}

// Declared is Parse for a value that a job has declared to be a number. It also takes Go's syntax, with which released models
// were trained.
func Declared(text string, bits int) (float64, error) { return strconv.ParseFloat(text, bits) }
