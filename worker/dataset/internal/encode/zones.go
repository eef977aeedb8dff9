package encode

import (
	"fmt"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// Training on times without a zone does not tell which zone they are in. A later time with an offset would be converted to
// UTC and get another hour, so it is refused.

// UnknownZone says why a time with an offset is refused. Its arguments are the field's name and the time.
const UnknownZone = "field %q was trained on times without a zone, and %s has an offset from UTC, which would shift its hour: " +
	"leave the offset out, and give the time in the zone of the training data"

// observeZones notes whether the times of a column have a zone. It looks at all texts, because one zone is enough.
func (e *Encoder) observeZones(forms *spelling.Forms, a arrow.Array) {
	if forms.Has(spelling.Zoned) {
		return
	}
	if t, typed := a.DataType().(*arrow.TimestampType); typed && t.TimeZone != "" {
		forms.Add(spelling.Zoned)
	} else if typed {
		forms.Add(spelling.Local)
	}
	at, local := cells.TextOf(a), false
	for r := 0; at != nil && r < a.Len(); r++ {
		if a.IsNull(r) {
			continue
		}
		if _, zoned := spelling.Zone(at(r)); zoned {
			forms.Add(spelling.Zoned)
			return
		}
		if !local {
			_, err := spelling.ISO(at(r), e.Schema.DateOrder)
			local = err == nil
		}
	}
	if local {
		forms.Add(spelling.Local)
	}
}

// checkZone refuses a row's text if it has an offset, and the field was trained on local times.
func (e *Encoder) checkZone(row int, f *schema.Field, v []byte) {
	if !f.ReadsLocalTimes() {
		return
	}
	if offset, _ := spelling.Zone(v); offset != 0 {
		e.Fault(row, 1+f.Col, UnknownZone, f.Name, fault.Clip(string(v)))
	}
}

// checkColumnZone is checkZone for the type of a column.
func checkColumnZone(f *schema.Field, of arrow.DataType) error {
	if t, typed := of.(*arrow.TimestampType); typed && f.ReadsLocalTimes() && !spelling.IsUTC(t.TimeZone) {
		return fmt.Errorf(UnknownZone, f.Name, "the column's zone "+fault.Clip(t.TimeZone))
	}
	return nil
}
