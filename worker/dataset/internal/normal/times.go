package normal

import (
	"bytes"
	"time"

	"github.com/fathom-train/fathom/worker/dataset/internal/decimal"
)

// timestampBytes is the length of a date and a time of day without a fraction or a zone.
const timestampBytes = len(time.DateTime)

// plainTimestamp writes an ISO 8601 timestamp as a column of timestamps has it: in UTC, with a space before the time and
// no zeros at the end of a fraction. It returns nil for any other text.
func plainTimestamp(buf *[]byte, v []byte) []byte {
	if len(v) < timestampBytes || v[4] != '-' || v[10] != ' ' && v[10] != 'T' || v[13] != ':' {
		return nil
	}
	zone := v[timestampBytes:]
	if rest, ok := bytes.CutPrefix(zone, []byte{'.'}); ok {
		fraction := decimal.LeadingDigits(rest)
		if len(fraction) > 9 {
			return nil // finer than a time.Time
		}
		zone = rest[len(fraction):]
	}
	if len(zone) == 0 && v[10] == ' ' && (len(v) == timestampBytes || v[len(v)-1] != '0') {
		return v
	}
	layout := "2006-01-02" + string(v[10]) + time.TimeOnly
	switch {
	case len(zone) == 0:
	case string(zone) == " UTC":
		layout += " UTC"
	case len(zone) == len("+01"):
		layout += "Z07"
	case len(zone) == len("+0100"):
		layout += "Z0700"
	default:
		layout += "Z07:00"
	}
	t, err := time.ParseInLocation(layout, string(v), time.UTC)
	if err != nil {
		return nil
	}
	*buf = t.UTC().AppendFormat((*buf)[:0], time.DateTime+".999999999")
	return *buf
}
