package encode

import (
	"path"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/fathom-train/fathom/coordinator/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/cells"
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

// SetFile says which file the next records are from.
func (e *Encoder) SetFile(name string) {
	e.late = slices.ContainsFunc(e.Schema.Window.Late, func(late string) bool {
		late, _, _ = strings.Cut(late, "?")
		return name == late || strings.HasSuffix(name, "/"+path.Clean(late))
	})
}

// keepWindow leaves out the rows whose labels are not complete, and those that an earlier job has trained on. A row without a time stays.
func (e *Encoder) keepWindow(rec arrow.Record) {
	f, w := e.Schema.Delayed, e.Schema.Window
	if f == nil {
		return
	}
	if heldOutFiles := e.portion.split != inTrain && e.portion.held == nil; e.late || heldOutFiles {
		w.From = 0
	}
	for r := range e.Bad {
		text := strings.TrimSpace(cells.Shown(rec.Column(1+f.Col), r))
		if at, ok := RecordTime(cells.UnsafeBytes(text), e.Schema.DateOrder); ok && (at < w.From || at >= w.Until) {
			e.Bad[r] = true
		}
	}
}
