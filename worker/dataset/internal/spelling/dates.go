package spelling

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// clock matches the time after a date. Its groups are hour, minute, second, fraction, AM or PM, and the rest.
const clock = `(?:(?:[ T:_-]|,? at |, )(\d\d?)(?:[:.](\d\d)(?:[:.](\d\d)(?:[.,:](\d+))?)?)?(?: ?([AaPp])\.?[Mm]\b\.?)?([^\d:.].*)?)?$`

// weekday matches the name of one in front of a date, and day a day of the month that may be an ordinal.
const weekday, day = `^(?:(?i:mon|tue|wed|thu|fri|sat|sun)[A-Za-z]*\.?,? |[A-Za-z]{3,9}, )?`, `(\d\d?)(?:st|nd|rd|th)?`

// dates are the usual spellings of a date. order has the letters of year, month and day, or is empty if the job must say
// whether the day comes first. Those that are timed could be something else unless a time follows.
var dates = []struct {
	order string
	timed bool
	*regexp.Regexp
}{
	{"ymd", false, regexp.MustCompile(`^(\d{4})[-/.](\d\d?)[-/.](\d\d?)` + clock)},
	{"dmy", false, regexp.MustCompile(`^(\d\d?)\.(\d\d?)\.(\d{4})` + clock)},
	{"dmy", false, regexp.MustCompile(weekday + day + `[-/ ]([A-Za-z]{3,9})\.?(?:[-/ ]|, )(\d{4}|\d\d)` + clock)},
	{"mdy", false, regexp.MustCompile(weekday + `([A-Za-z]{3,9})\.? ` + day + `,? (\d{4})` + clock)},
	{"", false, regexp.MustCompile(`^(\d\d?)/(\d\d?)/(\d{4}|\d\d)` + clock)},
	{"", false, regexp.MustCompile(`^(\d\d?)-(\d\d?)-(\d{4})` + clock)},
	{"dmy", true, regexp.MustCompile(`^(\d\d?)\.(\d\d?)\.(\d\d)` + clock)},
	{"ymd", true, regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)` + clock)},
	{"ymd", false, regexp.MustCompile(`^(\d{4})-([A-Za-z]{3})-(\d\d?)` + clock)},
	{"dmy", false, regexp.MustCompile(`^(\d\d)([A-Za-z]{3})(\d{4})` + clock)},
	{"ymd", false, regexp.MustCompile(`^(\d{4}) ?[年년.] ?(\d\d?) ?[月월.] ?(\d\d?)[日일.]` + clock)},
}

// rearranged are spellings that become one of dates when their parts change places.
var rearranged = []struct {
	*regexp.Regexp
	as string
}{
	// C's ctime, the date command and Java have the year last.
	{regexp.MustCompile(weekday + `([A-Za-z]{3} \d\d?) (\d\d?:\d\d.*) (\d{4})$`), "$1 $3 $2"},
	// This is the basic format of ISO 8601.
	{regexp.MustCompile(`^(\d{4}-?\d\d-?\d\d)[T_ -](\d\d)(\d\d)(\d\d)(\D.*)?$`), "$1 $2:$3:$4$5"},
	{regexp.MustCompile(`^(\d{4}-?\d\d-?\d\d)T(\d\d)(\d\d)(\D.*)?$`), "$1 $2:$3$4"},
	{regexp.MustCompile(`^(\d{4}-\d\d-\d\d)[T ](\d\d)(Z?)$`), "$1 $2:00$3"},
	// File names have no colons.
	{regexp.MustCompile(`^(\d{4}-\d\d-\d\d)[T_ -](\d\d)-(\d\d)-(\d\d)(Z?)$`), "$1 $2:$3:$4$5"},
}

// yearless matches times of syslog, and dates whose year could be any of the three numbers.
var yearless = regexp.MustCompile(weekday + `([A-Za-z]{3} \d\d?|\d\d-\d\d-\d\d) \d\d?:\d\d`)

// The errors of ISO. All but the first say what to do about a date that is ambiguous.
var (
	ErrNoDate    = errors.New("no date")
	ErrDateOrder = errors.New("set data.date_order to dmy or mdy, to say whether the day or the month comes first")
	errZone      = errors.New("the name of its time zone does not tell one offset: write the offset, such as +01:00, or leave the zone out")
	errYear      = errors.New("write its year with four digits")
)

// Ambiguous reports whether an error of ISO is about a date that could mean several times.
func Ambiguous(err error) bool { return err != nil && err != ErrNoDate }

// ISO rewrites a date such as 2026/04/08, 08.04.2026 or Apr 8, 2026, which a time may follow, as ISO 8601 in UTC. One that
// is in ISO 8601 stays as it is. order is "dmy", "mdy" or empty, and decides what 04/08/2026 means.
func ISO(v []byte, order string) ([]byte, error) {
	if strings.HasPrefix(parse(v).kind, Date) {
		return v, nil
	}
	iso, err := rewriteDate(v, order)
	if err == ErrNoDate && BeginsWithDate(v) {
		return v, nil
	}
	return iso, err
}

// Sortable is ISO in one spelling, so that the texts sort as their times do.
func Sortable(v []byte, order string) ([]byte, error) {
	x := parse(v)
	if x.kind == Date || x.kind == Timestamp && len(x.after) == 0 || !strings.HasPrefix(x.kind, Date) {
		return ISO(v, order)
	}
	if t, ok := x.instant(); ok {
		return t.AppendFormat(nil, time.DateTime+".999999999"), nil
	}
	return v, nil
}

// BeginsWithDate reports whether a text begins as ISO 8601.
func BeginsWithDate(v []byte) bool { return fits(v, Date) }

// rewriteDate is ISO for any spelling. With an error it returns the text as it is.
func rewriteDate(v []byte, order string) ([]byte, error) {
	text := strings.Join(strings.Fields(string(v)), " ") // Java and JavaScript write a narrow space before AM
	iso, err := readDate(text, order)
	for i := 0; i < len(rearranged) && err == ErrNoDate; i++ {
		if r := rearranged[i]; r.MatchString(text) {
			iso, err = readDate(r.ReplaceAllString(text, r.as), order)
		}
	}
	if err == ErrNoDate && yearless.MatchString(text) {
		err = errYear
	}
	if err != nil {
		return v, err
	}
	return iso, nil
}

func readDate(text, order string) ([]byte, error) {
	for _, d := range dates {
		m := d.FindStringSubmatch(text)
		if m == nil || d.timed && m[4] == "" || m[4] != "" && m[5]+m[8] == "" { // a bare number is no hour
			continue
		}
		if order = cmp.Or(d.order, order); len(order) != 3 {
			return nil, ErrDateOrder
		}
		part := func(letter string) string { return m[1+strings.Index(order, letter)] }
		year, month, day, hour := number(part("y")), monthOf(part("m")), number(part("d")), number(m[4])
		if len(part("y")) == 2 {
			year = 1969 + (year+31)%100 // as POSIX has it
		}
		if half := strings.ToLower(m[8]); half != "" {
			hour = hour%12 + 12*strings.Count(half, "p")
		}
		offset, err := zoneOffset(m[9])
		t := time.Date(year, month, day, hour, number(m[5]), number(m[6]), int(nanoseconds([]byte(m[7]))), time.UTC)
		switch {
		case t.Month() != month || t.Day() != day:
			return nil, ErrNoDate
		case err != nil:
			return nil, err
		case m[4] == "":
			return t.AppendFormat(nil, time.DateOnly), nil
		}
		return t.Add(-offset).AppendFormat(nil, time.DateTime+".999999999"), nil
	}
	return nil, ErrNoDate
}

// numericZone matches an offset, which the zone's name or Go's monotonic clock may follow.
var numericZone = regexp.MustCompile(`^(?:(?:UTC|GMT)?([-+])(\d\d?)(?::?([0-5]\d))?|Z)(?: ?\[.*\]| \(.*\)| [A-Za-z_/]+| [-+]\d+)?(?: m=[-+][\d.]+)?$`)

// zoneName matches an abbreviation, or a name such as Europe/Berlin. The rules of such a zone change, so they are no part of fathom.
var zoneName = regexp.MustCompile(`^([A-Z]{2,4}T|[A-Z][A-Z]T|[A-Z][a-z]+/[A-Za-z_/]+|US/[A-Za-z]+)$`)

// zoneHours has the abbreviations that stand for one offset. Others, such as CST and IST, are in use for several.
var zoneHours = map[string]time.Duration{
	"": 0, "UT": 0, "UTC": 0, "GMT": 0, "Etc/UTC": 0, "WET": 0, "WEST": 1, "CET": 1, "CEST": 2, "EET": 2, "EEST": 3, "MSK": 3, "SAST": 2,
	"HKT": 8, "SGT": 8, "JST": 9, "KST": 9, "AEST": 10, "AEDT": 11, "NZST": 12, "NZDT": 13,
	"EST": -5, "EDT": -4, "MST": -7, "MDT": -6, "PST": -8, "PDT": -7,
}

// zoneOffset reads what follows a time.
func zoneOffset(zone string) (time.Duration, error) {
	zone = strings.TrimSpace(zone)
	if hours, known := zoneHours[zone]; known {
		return hours * time.Hour, nil
	}
	m := numericZone.FindStringSubmatch(zone)
	switch {
	case m == nil && zoneName.MatchString(zone):
		return 0, errZone
	case m == nil || number(m[2]) > 24:
		return 0, ErrNoDate
	}
	offset := time.Duration(number(m[2]))*time.Hour + time.Duration(number(m[3]))*time.Minute
	if m[1] == "-" {
		return -offset, nil
	}
	return offset, nil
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
