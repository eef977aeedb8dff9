package encode

import (
	"math"
	"path"
	"slices"
	"strings"

	"github.com/apache/arrow/go/v17/arrow"

	"github.com/fathom-train/fathom/compute/model"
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
	is := func(listed string) bool {
		listed, _, _ = strings.Cut(listed, "?")
		return name == listed || strings.HasSuffix(name, "/"+path.Clean(listed))
	}
	w := &e.Schema.Window
	e.late = slices.ContainsFunc(w.Late, is)
	e.repeats = !e.late && len(w.Prompt) > 0 && (slices.ContainsFunc(w.Earlier, is) || slices.ContainsFunc(w.Repeating, is))
}

// maturity is where a record lies in the window of a label delay.
type maturity uint8

const (
	// A record without a time is matured too.
	matured maturity = iota
	learnedBefore
	waiting
)

// findMaturity sets that of each row, and whether the job takes its prompt labels. Without a label delay, it sets nothing.
func (e *Encoder) findMaturity(rec arrow.Record) {
	e.maturity, e.prompt = e.maturity[:0], e.prompt[:0]
	f, w := e.Schema.Delayed, e.Schema.Window
	if f == nil {
		return
	}
	if heldOutFiles := e.portion.split != inTrain && e.portion.held == nil && w.Checked == 0; e.late || heldOutFiles {
		w.From = 0
	}
	for r := range int(rec.NumRows()) {
		at, ok := e.timeOf(rec, f, r)
		if len(w.Prompt) > 0 && w.Checked == 0 {
			e.prompt = append(e.prompt, !ok || at < w.PromptUntil && (!e.repeats || at >= w.PromptFrom))
		}
		switch {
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

// keepWindow leaves out the labels that are not complete, and those that an earlier job has trained on. A row that has no
// other labels is left out too.
func (e *Encoder) keepWindow() {
	for r, m := range e.maturity {
		if len(e.prompt) > 0 && (e.prompt[r] || m == matured) {
			e.keepLabels(r, e.prompt[r], m == matured)
		} else if len(e.prompt) > 0 || m != matured && e.Schema.Window.Checked != job.AllRecords {
			e.Bad[r] = true
		}
	}
}

// keepLabels removes a row's labels of the prompt tasks or of the late tasks, unless they are to be kept.
func (e *Encoder) keepLabels(r int, prompt, late bool) {
	tasks := e.Schema.Tasks
	y := e.Targets[r*len(tasks):]
	for k := range tasks {
		t, kept := &tasks[k], late
		if slices.Contains(e.Schema.Window.Prompt, t.Name) {
			kept = prompt
		}
		switch {
		case kept:
		case t.Given >= 0 && y[t.Given] == 0: // no click means no purchase, and the metrics make up for the clicks whose purchase is unknown
		case late && y[k] == 1:
			y[k] = math.Float32frombits(model.LearnedPositive)
		default:
			y[k] = missing
		}
	}
	if y[0] != y[0] {
		e.Labels[r] = block.LabelNone
	}
}
