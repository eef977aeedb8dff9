// Package spelling remembers how the training data wrote the values of a field, and rewrites other spellings of the
// same times, decimals and booleans to match. A key is the hash of a text, and pandas, Polars and DuckDB each write
// another text for one timestamp.
//
// A value in a form that training had is never rewritten. Training itself is therefore unaffected, and codes that only
// look like numbers, such as the versions 1.1 and 1.10, stay apart.
package spelling

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// The forms of values. Each value has a kind, which for a time is its layout, such as "yyyy-mm-ddThh:mm:ss+01:00".
// Numbers and times also have a form of their fraction. docs/formats/artifact.md describes them: they are stored.
const (
	Text     = "text" // anything else; such a field is never rewritten
	Number   = "number"
	Boolean  = "boolean"
	Duration = "duration"
	Date     = "yyyy-mm-dd"
	Clock    = "hh:mm:ss"
	// Timestamp is the layout of typed columns.
	Timestamp = Date + " " + Clock

	// Shortest stands for all fractions that do not end in 0, Float32 says that they are those of 32-bit floats.
	Shortest = "shortest"
	Float32  = "float32"
	// digits is followed by the length of a fraction that does not end in 0, padded by that of one that does.
	digits, padded = "digits:", "padded:"

	// Time stands for dates whose layout does not matter. Days is for numbers that IsDayNumber; a field that has some stores no forms.
	Time, Days = "time", "days"

	// Local says that a field which reads the hour or the day had times without a zone, and Zoned that it had times with one.
	// Only Local is stored, and only without Zoned.
	Local, Zoned = "local", "zoned"

	// List says that the column had the type of a list.
	List = "list"
)

// Forms is a set of forms, sorted.
type Forms []string

// formsMax bounds the forms of a field; one with more counts as text.
const formsMax = 40

// Add adds forms to the set.
func (f *Forms) Add(forms ...string) {
	for _, form := range forms {
		if i, found := slices.BinarySearch(*f, form); !found {
			*f = slices.Insert(*f, i, form)
		}
	}
}

// Has reports whether a form is in the set.
func (f Forms) Has(form string) bool { return slices.Contains(f, form) }

// Dated reports whether the values were dates or timestamps, and no plain numbers.
func (f Forms) Dated() bool {
	return !f.Has(Text) && !f.Has(Number) && slices.ContainsFunc(f, func(form string) bool { return form == Time || strings.HasPrefix(form, Date) })
}

// AddDecimals adds the forms of a column of decimals with so many digits after the point.
func (f *Forms) AddDecimals(scale int) {
	f.Add(Number, digits+"0")
	if scale > 0 {
		f.Add(digits+strconv.Itoa(scale), padded+strconv.Itoa(scale))
	}
}

// Observer adds the forms of texts to a set.
type Observer struct {
	To   *Forms
	last form
}

// Observe takes a text in its normal form, and returns its kind.
func (o *Observer) Observe(v []byte) (kind string) {
	x := parse(v)
	if x.form != o.last {
		o.last = x.form
		if o.To.Add(x.kind); x.kind != Text && x.kind != Boolean && x.kind != Date {
			o.To.Add(x.fraction.String())
		}
	}
	return x.kind
}

// String returns the forms as they are stored, separated by commas. It is empty if they change nothing about how values
// are read, as for ids and words.
func (f Forms) String() string {
	if f.Has(Zoned) {
		f = slices.DeleteFunc(slices.Clone(f), func(form string) bool { return form == Local || form == Zoned })
	}
	if len(f) <= formsMax && !f.Has(Text) && !f.Has(Days) && slices.ContainsFunc(f, func(form string) bool { return form != Number && form != digits+"0" && form != List }) {
		return strings.Join(f, ",")
	}
	if f.Has(List) {
		return List
	}
	return ""
}

// Parse reads what String has written.
func Parse(stored string) (f Forms) {
	if stored != "" {
		f.Add(strings.Split(stored, ",")...)
	}
	return f
}

// form is how one value is written.
type form struct {
	kind     string
	fraction fraction
}

// fraction is how the digits after the point are written.
type fraction struct {
	digits int
	padded bool // the last one is 0
}

func (f fraction) String() string {
	if f.padded {
		return padded + strconv.Itoa(f.digits)
	}
	return digits + strconv.Itoa(f.digits)
}

// value is a text taken apart.
type value struct {
	form
	whole []byte // a number or a time up to its point
	after []byte // the digits after the point
	zone  []byte
}

// parse finds the form of a text.
func parse(v []byte) (x value) {
	x.kind = Text
	if string(v) == "true" || string(v) == "false" {
		x.kind = Boolean
		return x
	}
	kind, n := wholeOf(v)
	if n == 0 {
		return x
	}
	x.whole, x.zone = v[:n], v[n:]
	if rest, ok := bytes.CutPrefix(x.zone, []byte{'.'}); ok && kind != Date {
		if n = len(decimal.LeadingDigits(rest)); n == 0 {
			return x
		}
		x.after, x.zone = rest[:n], rest[n:]
		x.fraction = fraction{n, rest[n-1] == '0'}
	}
	if len(x.zone) == 0 {
		x.kind = kind
	} else if _, ok := offsetOf(string(x.zone)); ok && len(kind) == len(Timestamp) {
		x.kind = kind + string(x.zone)
	}
	return x
}

// wholeOf returns the kind and the length of the number or the time that a text begins with, without a fraction.
func wholeOf(v []byte) (kind string, n int) {
	for _, layout := range [...]string{Timestamp, Date + "T" + Clock, Date, Clock} {
		if fits(v, layout) {
			return layout, len(layout)
		}
	}
	rest := bytes.TrimPrefix(v, []byte{'-'})
	if n = len(decimal.LeadingDigits(rest)); n == 0 || n > 1 && rest[0] == '0' {
		return Text, 0
	}
	return Number, len(v) - len(rest) + n
}

// fits reports whether a text begins with a layout, in which small letters stand for digits.
func fits(v []byte, layout string) bool {
	if len(v) < len(layout) {
		return false
	}
	for i, c := range []byte(layout) {
		if c >= 'a' && !isDigit(v[i]) || c < 'a' && v[i] != c {
			return false
		}
	}
	return true
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
