package request

import (
	"bytes"
	"errors"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/encode"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// Time reads that of a record as a follower does, in microseconds since 1970. It returns 0 unless the text is a date or a Unix time.
func Time(text []byte, dateOrder string) int64 {
	seconds, _ := encode.RecordTime(bytes.TrimSpace(text), dateOrder)
	return seconds * 1e6
}

// recordTimes has the Time of each record, if column is set.
type recordTimes struct {
	column *int
	times  []int64
	// last is the text of the last time, which the next record often has too. text is a buffer.
	last, text []byte
}

// WithTimes returns an empty reader that also accepts a column, and notes the times in it.
func (v *Values) WithTimes(column string) *Values {
	next := v.WithExtra([]string{column})
	next.timed.column = new(next.Column([]byte(column)))
	return next
}

// noteTime adds a record's value if its column is that of WithTimes.
func (v *Values) noteTime(column int, x Value) {
	t := &v.timed
	if t.column == nil || *t.column != column {
		return
	}
	t.text, _ = x.appendText(t.text[:0])
	if len(t.times) > 0 && bytes.Equal(t.text, t.last) {
		t.times = append(t.times, t.times[len(t.times)-1])
		return
	}
	t.times = append(t.times, Time(t.text, v.e.Schema.DateOrder))
	t.last, t.text = t.text, t.last
}

// Time returns that of a record in the column of WithTimes, or 0.
func (v *Values) Time(record int) int64 {
	if len(v.timed.times) == 0 {
		return 0
	}
	return v.timed.times[record%len(v.timed.times)] // the context has one time for all records
}

// Labels reads some texts as training reads the label column of a job with one binary label. With an error, it returns the labels
// before the bad one.
func Labels(d job.Data, texts []string) (positive []bool, err error) {
	task := d.LabelTasks()[0].WithDefaults()
	only := job.Data{Label: task.Column, PositiveLabel: task.PositiveLabel, Rules: d.Rules, Missing: d.Missing}
	s, err := schema.New(only, job.Data{Fields: []job.Field{{Name: task.Column + " "}}}.ResolvedFields()) // a schema needs some field
	if err != nil {
		return nil, err
	}
	e := encode.New(s)
	if positive, err = e.Positives(texts); err != nil || len(e.Faults) == 0 {
		return positive, err
	}
	return positive[:e.Faults[0].Row], errors.New(e.Faults[0].Msg)
}
