package request

import (
	"fmt"
	"time"

	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
)

// CheckZone refuses a time with an offset from UTC for a column whose hour or day was learned from times without a zone.
func (v *Values) CheckZone(column int, t time.Time) error {
	if _, offset := t.Zone(); offset == 0 {
		return nil
	}
	for _, i := range v.readers[column] {
		if f := &v.e.Schema.Fields[i]; f.ReadsLocalTimes() {
			return fmt.Errorf(encode.UnknownZone, f.Name, t.Format(time.RFC3339))
		}
	}
	return nil
}
