package spelling

import (
	"bytes"
	"strings"
	"time"
)

// Zone returns the offset from UTC that a text has for ParseTime, and reports whether the text has a zone.
func Zone(v []byte) (offset time.Duration, zoned bool) {
	v = bytes.TrimSpace(v)
	if x := parse(v); x.kind != Text {
		offset, _ = offsetOf(string(x.zone)) // parse has checked it
		return offset, len(x.zone) > 0
	}
	text := strings.Join(strings.Fields(string(v)), " ")
	if i := strings.IndexByte(text, ':'); i == 1 || i == 2 {
		text = "1970-01-01 " + text
	}
	if offset, zoned, ok := zoneOfDate(text); ok {
		return offset, zoned
	}
	for _, r := range rearranged {
		if !r.MatchString(text) {
			continue
		}
		if offset, zoned, ok := zoneOfDate(r.ReplaceAllString(text, r.as)); ok {
			return offset, zoned
		}
	}
	return 0, false
}

// zoneOfDate is Zone for one of the usual spellings of a date. ok is false for any other text.
func zoneOfDate(text string) (offset time.Duration, zoned, ok bool) {
	for _, d := range dates {
		if m := d.FindStringSubmatch(text); m != nil {
			offset, err := zoneOffset(m[9])
			return offset, strings.TrimSpace(m[9]) != "", err == nil
		}
	}
	return 0, false, false
}

// IsUTC reports whether the time zone of a typed column is UTC, or is not given.
func IsUTC(zone string) bool {
	offset, err := zoneOffset(zone)
	return err == nil && offset == 0
}
