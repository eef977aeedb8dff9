package spelling

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// clock matches the time after a date. Its groups are hour, minute, second, fraction, AM or PM, and zone.
const clock = `(?:(?:[ T:]|, )(\d\d?):(\d\d)(?::(\d\d)(?:\.(\d+))?)?(?: ?([AaPp])[Mm])?(Z| UTC| GMT| ?[-+]\d\d(?::?\d\d)?)?)?$`

// dates are the usual spellings of a date. order has the letters of year, month and day, or is empty if the job must say
// whether the day comes first.
var dates = []struct {
	order string
	*regexp.Regexp
}{
	{"ymd", regexp.MustCompile(`^(\d{4})[-/.](\d\d?)[-/.](\d\d?)` + clock)},
	{"dmy", regexp.MustCompile(`^(\d\d?)\.(\d\d?)\.(\d{4})` + clock)},
	{"dmy", regexp.MustCompile(`^(?:[A-Za-z]{3,9}, )?(\d\d?)[-/ ]([A-Za-z]{3,9})[-/ ](\d{4}|\d\d)` + clock)},
	{"mdy", regexp.MustCompile(`^(?:[A-Za-z]{3,9}, )?([A-Za-z]{3,9}) (\d\d?),? (\d{4})` + clock)},
	{"", regexp.MustCompile(`^(\d\d?)/(\d\d?)/(\d{4}|\d\d)` + clock)},
	{"", regexp.MustCompile(`^(\d\d?)-(\d\d?)-(\d{4})` + clock)},
}

// The errors of ISO.
var (
	ErrNoDate    = errors.New("no date")
	ErrDateOrder = errors.New("set data.date_order to dmy or mdy, to say whether the day or the month comes first")
)

// ISO rewrites a date such as 2026/04/08, 08.04.2026 or Apr 8, 2026, which a time may follow, as ISO 8601 in UTC. One that
// begins as ISO 8601 stays as it is. order is "dmy", "mdy" or empty, and decides what 04/08/2026 means.
func ISO(v []byte, order string) ([]byte, error) {
	if fits(v, Date) {
		return v, nil
	}
	return rewriteDate(v, order)
}

// rewriteDate is ISO for any spelling.
func rewriteDate(v []byte, order string) ([]byte, error) {
	for _, d := range dates {
		m := d.FindStringSubmatch(string(v))
		if m == nil {
			continue
		}
		if order = cmp.Or(d.order, order); len(order) != 3 {
			return v, ErrDateOrder
		}
		part := func(letter string) string { return m[1+strings.Index(order, letter)] }
		year, month, day, hour := number(part("y")), monthOf(part("m")), number(part("d")), number(m[4])
		if len(part("y")) == 2 {
			year = 1969 + (year+31)%100 // as POSIX has it
		}
		if half := strings.ToLower(m[8]); half != "" {
			hour = hour%12 + 12*strings.Count(half, "p")
		}
		offset, ok := offsetOf(strings.NewReplacer(" GMT", "", " +", "+", " -", "-").Replace(m[9]))
		t := time.Date(year, month, day, hour, number(m[5]), number(m[6]), int(nanoseconds([]byte(m[7]))), time.UTC)
		switch {
		case !ok || t.Month() != month || t.Day() != day:
			return v, ErrNoDate
		case m[4] == "":
			return t.AppendFormat(nil, time.DateOnly), nil
		}
		return t.Add(-offset).AppendFormat(nil, time.DateTime+".999999999"), nil
	}
	return v, ErrNoDate
}

// number is 0 for a part that is left out.
func number(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// monthOf reads the number of a month or its English name, which may be cut short; 0 is none.
func monthOf(text string) time.Month {
	for m := time.January; m <= time.December; m++ {
		if strings.HasPrefix(strings.ToLower(m.String()), strings.ToLower(text)) {
			return m
		}
	}
	return time.Month(number(text))
}
