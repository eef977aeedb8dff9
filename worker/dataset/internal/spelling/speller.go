package spelling

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// Speller rewrites values into the forms that a field had in training. It is safe for concurrent use.
type Speller struct {
	forms     Forms
	layouts   []string // of the dates and timestamps
	fractions []fraction
	// pad is the number of digits that all fractions were filled up to, or 0; longest is the most that one had.
	pad, longest int
}

// New returns the speller for some forms, or nil if they call for no rewriting.
func New(forms Forms) *Speller {
	if stored := forms.String(); stored == "" || stored == List {
		return nil
	}
	s := &Speller{forms: forms}
	for _, form := range forms {
		name, length, _ := strings.Cut(form, ":")
		if n, err := strconv.Atoi(length); err == nil && n >= 0 && n <= digitsMax {
			s.fractions, s.longest = append(s.fractions, fraction{n, name+":" == padded}), max(s.longest, n)
		} else if strings.HasPrefix(form, Date) {
			s.layouts = append(s.layouts, form)
		}
	}
	if slices.Contains(s.fractions, fraction{s.longest, true}) && !slices.ContainsFunc(s.fractions, func(f fraction) bool { return f.digits != s.longest && f.digits > 0 }) {
		s.pad = s.longest
	}
	return s
}

// digitsMax is the longest fraction of a 256-bit decimal.
const digitsMax = 76

// Spell returns a value, which is in its normal form, as training would have had it. The result aliases v or buf.
func (s *Speller) Spell(buf *[]byte, v []byte) ([]byte, error) {
	x := parse(v)
	known := s.forms.Has(x.kind)
	switch {
	case known && x.kind == Number:
		*buf = s.appendNumber((*buf)[:0], v, x)
	case known && (x.kind == Boolean || x.kind == Date):
		return v, nil
	case known:
		*buf = append(s.appendFraction(append((*buf)[:0], x.whole...), x.after, true), x.zone...)
	case x.kind == Number && s.forms.Has(Boolean) && (string(v) == "0" || string(v) == "1"):
		*buf = strconv.AppendBool((*buf)[:0], v[0] == '1')
	case x.kind == Text && s.forms.Has(Duration):
		d, ok := parseDuration(v)
		if !ok {
			return v, nil
		}
		*buf = appendSeconds((*buf)[:0], d)
	case len(s.layouts) > 0:
		t, ok := x.instant()
		if !ok {
			return v, nil
		}
		if len(s.layouts) > 1 {
			return nil, fmt.Errorf("the time %q must be written as in the training data, which had several layouts: %s", v, strings.Join(s.layouts, ", "))
		}
		*buf = s.appendTime((*buf)[:0], t)
	default:
		return v, nil
	}
	return *buf, nil
}

// had reports whether training had fractions of this form.
func (s *Speller) had(f fraction) bool {
	return slices.Contains(s.fractions, f) || !f.padded && s.forms.Has(Shortest)
}

// appendFraction appends the point and the digits after it. Zeros at the end of a number may be part of a code, so they
// are dropped only if training had a typed column or a fixed number of digits.
func (s *Speller) appendFraction(dst, after []byte, ofTime bool) []byte {
	short := bytes.TrimRight(after, "0")
	switch {
	case s.had(fraction{len(after), len(short) < len(after)}):
	case len(short) == 0 && (!ofTime || s.had(fraction{})):
		after = nil
	case s.pad > 0 && len(short) <= s.pad:
		return append(append(append(dst, '.'), short...), strings.Repeat("0", s.pad-len(short))...)
	case ofTime || s.forms.Has(Shortest):
		after = short
	}
	if len(after) == 0 {
		return dst
	}
	return append(append(dst, '.'), after...)
}

// appendNumber appends the number v. Many writers widen 32-bit floats, so that 9.9 arrives as 9.8999996185.
func (s *Speller) appendNumber(dst, v []byte, x value) []byte {
	if single := s.forms.Has(Float32); single || !s.forms.Has(Shortest) && x.fraction.digits > s.longest {
		wide, _ := decimal.Declared(string(v), 64) // too large a number is infinite, and stays as it is
		narrow := float64(float32(wide))
		if short := parse(strconv.AppendFloat(nil, narrow, 'f', -1, 32)); short.kind == Number && narrow != 0 {
			if single && (len(x.after) > 0 || narrow == wide) || !single && len(short.after) <= s.longest {
				x = short
			}
		}
	}
	return s.appendFraction(append(dst, x.whole...), x.after, false)
}

// appendTime appends an instant in the one layout of training.
func (s *Speller) appendTime(dst []byte, t time.Time) []byte {
	layout := s.layouts[0]
	if len(layout) < len(Timestamp) {
		if t.Equal(t.Truncate(24 * time.Hour)) {
			return t.AppendFormat(dst, time.DateOnly)
		}
		layout = Timestamp // it is no date, and so unknown
	}
	zone := layout[len(Timestamp):]
	offset, _ := offsetOf(zone)
	t = t.Add(offset)
	dst = t.AppendFormat(append(t.AppendFormat(dst, time.DateOnly), layout[len(Date)]), time.TimeOnly)
	return append(s.appendFraction(dst, bytes.TrimRight(fmt.Appendf(nil, "%09d", t.Nanosecond()), "0"), true), zone...)
}

// Seconds returns a number of a numeric field. If the field had times in training, it may count milliseconds or a
// smaller unit since 1970, and is converted to seconds.
func (s *Speller) Seconds(x float64) float64 {
	if s == nil || len(s.layouts) == 0 || s.forms.Has(Number) {
		return x
	}
	return x / float64(perSecond(x))
}

// secondsMax is the year 2286. A larger count since 1970 is taken for one of a smaller unit.
const secondsMax = 1e10

// perSecond guesses the unit of a count since 1970.
func perSecond(count float64) (n int64) {
	for n = 1; math.Abs(count) >= secondsMax*float64(n) && n < 1e9; {
		n *= 1000
	}
	return n
}
