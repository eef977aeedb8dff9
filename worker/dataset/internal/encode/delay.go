package encode

import (
	"path"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
	"github.com/fathom-train/fathom/worker/dataset/internal/fault"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
	"github.com/fathom-train/fathom/worker/dataset/internal/spelling"
)

// RecordTime reads the Unix time of a record from a date, a Unix time or digits such as 20260408.
func RecordTime(text []byte, dateOrder string) (seconds int64, ok bool) {
	for _, format := range recordTimeFormats {
		if format != "" && len(text) != len(format) {
			continue
		}
		at, err := spelling.ParseTime(text, format, dateOrder)
		if err == nil && at.Year() >= 1990 && at.Year() < 2100 {
			return at.Unix(), true
		}
	}
	return 0, false
}

var recordTimeFormats = append(job.TimeFormats(), "")

// timeOf is RecordTime for a cell.
func (e *Encoder) timeOf(rec arrow.Record, f *schema.Field, row int) (seconds int64, ok bool) {
	text := strings.TrimSpace(cells.Shown(rec.Column(1+f.Col), row))
	return RecordTime(cells.UnsafeBytes(text), e.Schema.DateOrder)
}

// SetFile says which file the next records are from.
func (e *Encoder) SetFile(name string) {
	e.late = slices.ContainsFunc(e.Schema.Window.Late, func(late string) bool {
		late, _, _ = strings.Cut(late, "?")
		return name == late || strings.HasSuffix(name, "/"+path.Clean(late))
	})
}

// maturity is where a record lies in the window of a label delay.
type maturity uint8

const (
	// A record without a time is matured too.
	matured maturity = iota
	learnedBefore
	waiting
)

// findMaturity sets that of each row, or of none without a label delay.
func (e *Encoder) findMaturity(rec arrow.Record) {
	e.maturity = e.maturity[:0]
	f, w := e.Schema.Delayed, e.Schema.Window
	if f == nil {
		return
	}
	if heldOutFiles := e.portion.split != inTrain && e.portion.held == nil && w.Checked == 0; e.late || heldOutFiles {
		w.From = 0
	}
	for r := range int(rec.NumRows()) {
		switch at, ok := e.timeOf(rec, f, r); {
		case ok && at >= w.Until:
			e.maturity = append(e.maturity, waiting)
		case ok && at < w.From:
			e.maturity = append(e.maturity, learnedBefore)
		default:
			e.maturity = append(e.maturity, matured)
		}
	}
}

// excusePending lets the rows that wait go without a label. Like any conversion that has yet to come, it counts as negative.
func (e *Encoder) excusePending() {
	if len(e.maturity) == 0 {
		return
	}
	e.Faults = slices.DeleteFunc(e.Faults, func(f fault.Record) bool { return f.Msg == missingLabel && e.maturity[f.Row] == waiting })
	for r, m := range e.maturity {
		if m == waiting && e.Labels[r] == block.LabelNone {
			e.Labels[r] = block.LabelNegative
		}
	}
}

// keepWindow leaves out the rows whose labels are not complete, and those that an earlier job has trained on.
func (e *Encoder) keepWindow() {
	for r, m := range e.maturity {
		e.Bad[r] = e.Bad[r] || m != matured && e.Schema.Window.Checked != job.AllRecords
	}
}
