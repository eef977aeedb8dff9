package spelling

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// offsetOf parses the end of a timestamp: nothing, Z, UTC, +01, +0100 or +01:00.
func offsetOf(zone string) (offset time.Duration, ok bool) {
	if zone == "" || zone == "Z" || zone == " UTC" {
		return 0, true
	}
	for _, layout := range [...]string{"-07", "-0700", "-07:00"} {
		if len(layout) == len(zone) {
			t, err := time.Parse(layout, zone)
			_, seconds := t.Zone()
			return time.Duration(seconds) * time.Second, err == nil
		}
	}
	return 0, false
}

// nanoseconds are those of the digits after the point of a second.
func nanoseconds(after []byte) (d time.Duration) {
	for i := range 9 {
		if d *= 10; i < len(after) {
			d += time.Duration(after[i] - '0')
		}
	}
	return d
}

// instant returns a date, a timestamp or a count since 1970 in UTC. A time without a zone is in UTC already.
func (x value) instant() (t time.Time, ok bool) {
	var err error
	switch {
	case x.kind == Number && len(x.after) == 0:
		count, err := strconv.ParseInt(string(x.whole), 10, 64)
		unit := perSecond(float64(count))
		return time.Unix(count/unit, count%unit*(1e9/unit)).UTC(), err == nil
	case x.kind == Date:
		t, err = time.Parse(time.DateOnly, string(x.whole))
	case strings.HasPrefix(x.kind, Date):
		t, err = time.Parse(time.DateOnly+x.kind[len(Date):len(Date)+1]+time.TimeOnly, string(x.whole))
	default:
		return t, false
	}
	offset, _ := offsetOf(string(x.zone))
	return t.Add(nanoseconds(x.after) - offset), err == nil
}

// durations matches those of ISO 8601 (-P1DT2H3M4.5S) and those of pandas (-1 days +02:03:04.5), in which only the days
// are negative. The groups are sign, days, hours, minutes, seconds and fraction.
var durations = []*regexp.Regexp{
	regexp.MustCompile(`^(-?)P(?:(-?\d{1,5})D)?(?:T(?:(\d{1,6})H)?(?:(\d{1,7})M)?(?:(\d{1,9})(?:\.(\d+))?S)?)?$`),
	regexp.MustCompile(`^()(-?\d{1,5}) days?(?: \+?(\d\d):(\d\d):(\d\d)(?:\.(\d+))?)?$`),
}

func parseDuration(v []byte) (d time.Duration, ok bool) {
	for _, re := range durations {
		m := re.FindSubmatch(v)
		if m == nil || len(bytes.Join(m[2:], nil)) == 0 {
			continue
		}
		for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
			n, _ := strconv.Atoi(string(m[2+i])) // 0 where the part is left out
			d += time.Duration(n) * unit
		}
		if d += nanoseconds(m[6]); len(m[1]) > 0 {
			d = -d
		}
		return d, true
	}
	return 0, false
}

// appendSeconds appends a duration as a typed column has it.
func appendSeconds(dst []byte, d time.Duration) []byte {
	if d < 0 {
		dst, d = append(dst, '-'), -d
	}
	dst = strconv.AppendInt(dst, int64(d/time.Second), 10)
	return append(dst, strings.TrimRight("."+strconv.Itoa(int(time.Second + d%time.Second))[1:], ".0")...)
}

// ParseSeconds reads a date, a timestamp, a time of day or a duration as the number that a typed column has of it.
func ParseSeconds(v []byte) (seconds float64, ok bool) {
	var t time.Time
	switch x := parse(v); x.kind {
	case Text:
		var d time.Duration
		d, ok = parseDuration(v)
		t = time.Unix(0, int64(d))
		if !ok && beginsWithHour(v) { // such as 9:30 or 1:45 PM
			at, err := ParseTime(v, "", "")
			t, ok = at, err == nil
		}
	case Clock:
		x.kind, x.whole = Timestamp, append([]byte("1970-01-01 "), x.whole...)
		fallthrough
	default:
		t, ok = x.instant()
	}
	return float64(t.Unix()) + float64(t.Nanosecond())/1e9, ok
}

// Alternatives returns other texts that common programs write for a value. Some may mean another value in a given field.
func Alternatives(v []byte) []string {
	x := parse(v)
	switch whole, short := string(x.whole), strings.TrimRight("."+string(x.after), ".0"); {
	case x.kind == Boolean && v[0] == 't':
		return []string{"True", "1"}
	case x.kind == Boolean:
		return []string{"False", "0"}
	case x.kind == Number:
		return []string{whole + short, whole + ".0", whole + (short + ".00"[min(len(short), 3):])}
	case x.kind == Clock:
		all := []string{whole + short}
		for _, zeros := range []string{".000", ".000000", ".000000000"} {
			all = append(all, whole+short+zeros[min(len(short), len(zeros)):])
		}
		return all
	}
	t, ok := x.instant()
	if !ok {
		return nil
	}
	all := []string{t.Format(time.DateOnly)}
	for _, layout := range []string{" 15:04:05.999999999", "T15:04:05.999999999", "T15:04:05.999999999Z", "T15:04:05.000", "T15:04:05.000Z"} {
		all = append(all, t.Format(time.DateOnly+layout))
	}
	return all
}
