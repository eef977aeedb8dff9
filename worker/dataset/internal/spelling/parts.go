package spelling

import (
	"bytes"
	"math"
	"strings"
	"time"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// ParseTime reads a date, a timestamp, a time of day or a number as a time in UTC. format is that of numbers, see TimeOfNumber,
// and order is as in ISO. The errors are those of ISO.
func ParseTime(v []byte, format, order string) (time.Time, error) {
	v = bytes.TrimSpace(v)
	if x := parse(v); strings.HasPrefix(x.kind, Date) {
		if t, ok := x.instant(); ok {
			return t, nil
		}
		return time.Time{}, ErrNoDate
	}
	if number, err := decimal.Declared(string(v), 64); err == nil {
		return TimeOfNumber(number, format)
	}
	if beginsWithHour(v) {
		v = append([]byte("1970-01-01 "), v...)
	}
	iso, err := rewriteDate(v, order)
	if err != nil {
		return time.Time{}, err
	}
	if t, ok := parse(iso).instant(); ok {
		return t, nil
	}
	return time.Time{}, ErrNoDate
}

func beginsWithHour(v []byte) bool { return fits(v, "h:mm") || fits(v, "hh:mm") }

// TimeOfNumber reads a number whose digits have a format such as yyyymmdd. Without a format it counts seconds since 1970, or
// milliseconds or a smaller unit if it is too large for that.
func TimeOfNumber(x float64, format string) (time.Time, error) {
	if format == "" {
		return TimeOfSeconds(x / float64(perSecond(x)))
	}
	if !(x >= 0 && x < 1e14) || x != math.Floor(x) {
		return time.Time{}, ErrNoDate
	}
	var p [6]int // year, month, day, hour, minute, second
	n := int64(x)
	for i := len(strings.TrimLeft(format, "y")) / 2; i > 0; i-- {
		p[i], n = int(n%100), n/100
	}
	valid := n >= 1000 && n <= 9999
	if p[0] = int(n); !strings.HasPrefix(format, "yyyy") {
		p[0], valid = 1969+(p[0]+31)%100, n < 100
	}
	t := time.Date(p[0], time.Month(p[1]), p[2], p[3], p[4], p[5], 0, time.UTC)
	if !valid || p != [...]int{t.Year(), int(t.Month()), t.Day(), t.Hour(), t.Minute(), t.Second()} {
		return time.Time{}, ErrNoDate
	}
	return t, nil
}

// IsDayNumber reports whether a number could be a spreadsheet's date from 1927 to 2119. It is not converted, because programs
// count their days from 1900, 1904, 1960 or 1970.
func IsDayNumber(x float64) bool { return x >= 10_000 && x < 80_000 }

// DaysRemedy says what to do about day numbers.
const DaysRemedy = "write the values as dates, such as 2026-04-08 13:05:00"

// TimeOfSeconds returns the time so many seconds after 1970, in the years 1 to 9999.
func TimeOfSeconds(x float64) (time.Time, error) {
	if !(x >= -62135596800 && x < 253402300800) {
		return time.Time{}, ErrNoDate
	}
	return time.Unix(int64(math.Floor(x)), 0).UTC(), nil
}

// Part returns one of job.TimeParts of a time in UTC.
func Part(part string, t time.Time) int64 {
	n := 0
	switch part {
	case "year":
		n = t.Year()
	case "quarter":
		n = (int(t.Month()) + 2) / 3
	case "month":
		n = int(t.Month())
	case "week":
		_, n = t.ISOWeek()
	case "day":
		n = t.Day()
	case "yearday":
		n = t.YearDay()
	case "weekday":
		n = (int(t.Weekday())+6)%7 + 1
	case "date":
		return t.Truncate(24*time.Hour).Unix() / (24 * 60 * 60)
	case "hour":
		n = t.Hour()
	case "minute":
		n = t.Minute()
	case "second":
		n = t.Second()
	}
	return int64(n)
}
