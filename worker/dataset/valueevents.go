package dataset

import (
	"fmt"
)

// addEvents adds a record with a list of events to field i.
func (v *Values) addEvents(i int, events ...Value) {
	f, c := &v.e.Schema.Fields[i], &v.e.Cols[i]
	for _, x := range events {
		if f.Numeric {
			k, _ := v.e.Number(0, f, v.number(f, x))
			c.Keys = append(c.Keys, k)
		} else {
			c.Keys = append(c.Keys, v.key(i, f, x))
		}
	}
	c.EndRow()
}

// align matches up the lists of each sequence.
func (v *Values) align() error {
	v.e.Faults = v.e.Faults[:0]
	if v.e.Align(); len(v.e.Faults) > 0 {
		return &RecordError{v.e.Faults[0].Row, v.e.Faults[0].Msg}
	}
	return nil
}

// RecordError is a fault of one of some records, which are counted from 0.
type RecordError struct {
	Record int
	Msg    string
}

func (e *RecordError) Error() string { return fmt.Sprintf("record %d: %s", e.Record, e.Msg) }
