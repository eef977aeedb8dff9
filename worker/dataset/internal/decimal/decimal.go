// Package decimal reads the numbers of data files. Go's own syntax also has underscores between digits and hexadecimal floats, by which
// an id such as 1042_88213 would be a number.
package decimal

import (
	"strconv"
	"strings"
)

// Parse is strconv.ParseFloat for decimal numbers, infinity and NaN. Use it to find out whether a text is a number.
func Parse(text string, bits int) (float64, error) {
	if strings.ContainsAny(text, "_xX") {
		return 0, &strconv.NumError{Func: "ParseFloat", Num: strings.Clone(text), Err: strconv.ErrSyntax}
	}
	return strconv.ParseFloat(text, bits)
}

// Declared is Parse for a value that a job has declared to be a number. It also takes Go's syntax, with which released models
// were trained.
func Declared(text string, bits int) (float64, error) { return strconv.ParseFloat(text, bits) }
