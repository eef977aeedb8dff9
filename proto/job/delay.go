package job

import (
	"path/filepath"
	"slices"
	"strings"
)

// LabelDelay keeps labels out of all splits until they are complete.
type LabelDelay struct {
	// Days is how long after its record a label may still change, and Column has the time of a record.
	Days   float64 `json:"days"`
	Column string  `json:"column,omitempty"`
	// Tasks are those whose labels are late. Without any, the workers find them.
	Tasks []string `json:"tasks,omitempty"`
	// Window is filled in by the coordinator and the workers.
	Window DelayWindow `json:"window,omitzero"`
}

// DelayWindow says which records a job with a LabelDelay takes. Each update goes on where the job before has stopped.
type DelayWindow struct {
	// Of is the hash of the model that the job continues.
	Of string `json:"of,omitempty"`
	// From and Until are Unix times. Until is 0 as long as the files have not been looked at.
	From  int64 `json:"from,omitempty"`
	Until int64 `json:"until,omitempty"`
	// Earlier are files of earlier jobs that are read too, and Waiting those that still have records behind Until.
	Earlier []string `json:"earlier,omitempty"`
	Waiting []string `json:"waiting,omitempty"`
	// Late are new files whose records are all older than From. They are taken whole.
	Late []string `json:"late,omitempty"`

	// Prompt are the tasks whose labels do not wait. The job takes them from all records before PromptUntil, except for the
	// records before PromptFrom in the files that an earlier job has learned: Earlier, and the new ones in Repeating.
	Prompt      []string `json:"prompt,omitempty"`
	PromptFrom  int64    `json:"prompt_from,omitempty"`
	PromptUntil int64    `json:"prompt_until,omitempty"`
	Repeating   []string `json:"repeating,omitempty"`

	// Without are files that a follower has set aside, so that an update does not inherit them as Earlier.
	Without []string `json:"-"`
	// With are files that a follower has found in place of waiting ones.
	With []string `json:"-"`
	// Superseded, if set, reports whether a file is gone and its partition has one of Without, which must not stand in for it.
	Superseded func(name string) bool `json:"-"`
	// Lost are the files that were to be Earlier, and are gone.
	Lost []string `json:"-"`
	// Checked says which records the publishing gate reads of a training file, which it opens as a test file.
	Checked CheckedRecords `json:"-"`
}

// CheckedRecords is a value of DelayWindow.Checked. Its zero value is for any other reader.
type CheckedRecords int

const (
	// AllRecords includes those that wait, for which a missing label counts as negative.
	AllRecords CheckedRecords = iota + 1
	// MaturedRecords are those that the job trains on.
	MaturedRecords
)

// Checking returns the data for the publishing gate. They stay as they are without a window.
func (d Data) Checking(which CheckedRecords) Data {
	if d.LabelDelay != nil && !d.LabelDelay.Open() {
		d.LabelDelay = new(*d.LabelDelay)
		d.LabelDelay.Window.Checked = which
		if !d.LabelDelay.Waits() {
			d.LabelDelay.Window.Checked = MaturedRecords
		}
	}
	return d
}

// NoneMatured is part of the error of a job whose label delay leaves it too few records.
const NoneMatured = "data.label_delay leaves out the records"

// Since returns the window of an update whose files repeat the records before a time. No record waits in it. The late files are
// taken whole.
func Since(column string, from int64, late []string) *LabelDelay {
	return &LabelDelay{Column: column, Window: DelayWindow{From: from, Until: 1 << 40, Late: late}}
}

// Waits reports whether records wait for their labels. l may be nil.
func (l *LabelDelay) Waits() bool { return l != nil && l.Days > 0 }

// Open reports whether the window has yet to be found. l may be nil.
func (l *LabelDelay) Open() bool { return l != nil && l.Window.Until == 0 }

// WithDelayWindow returns the data with a window, unless they have one or need none.
func (d Data) WithDelayWindow(w DelayWindow) Data {
	if d.LabelDelay.Open() {
		d.LabelDelay = new(*d.LabelDelay)
		d.LabelDelay.Window = w
	}
	return d
}

// keepDelay hands the waiting files of the model with a hash to a warm start.
func (d *Data) keepDelay(was *Data, hash string) {
	if !was.LabelDelay.Waits() || !d.LabelDelay.Waits() {
		return
	}
	d.LabelDelay = new(*d.LabelDelay)
	before := was.LabelDelay.Window
	if before.Of == hash { // it is this very job, which is resumed
		d.LabelDelay.Window = before
		return
	}
	w := DelayWindow{Of: hash, From: before.Until, Prompt: before.Prompt, PromptFrom: before.PromptUntil}
	for _, name := range before.Waiting {
		if slices.Contains(d.LabelDelay.Window.Without, name) {
			continue
		}
		if was.Root != "" && was.Root != d.Root && !filepath.IsAbs(name) && !strings.Contains(name, "://") {
			root, settings, has := strings.Cut(was.Root, "?")
			name = strings.TrimSuffix(root, "/") + "/" + name
			if has {
				name += "?" + settings
			}
		}
		w.Earlier = append(w.Earlier, name)
	}
	w.Earlier = append(w.Earlier, d.LabelDelay.Window.With...)
	if superseded := d.LabelDelay.Window.Superseded; superseded != nil {
		w.Earlier = slices.DeleteFunc(w.Earlier, superseded)
	}
	d.LabelDelay.Window = w
}

func (c *checker) labelDelay(d *Data) {
	const path = "spec.data.label_delay"
	switch {
	case d.LabelDelay == nil:
	case d.Events != nil || !d.format().Columns:
		c.fault(path, "is for tables with a time column: remove it")
	case d.LabelDelay.Days == 0 && d.LabelDelay.Window.From == 0:
		c.fault(path+".days", "is required: say how long after its record a label may still change")
	case d.LabelDelay.Column == "":
		c.fault(path+".column", "is required: name the column with the time of a record")
	default:
		for _, name := range d.LabelDelay.Tasks {
			if !slices.ContainsFunc(d.Tasks, func(t Task) bool { return t.Name == name }) {
				c.fault(path+".tasks", "%q is none of spec.data.tasks: name the tasks whose labels are late", name)
			}
		}
	}
}

var delayRules = map[string]rule{
	"spec.data.label_delay":                     means("Leaves the newest records out of all splits, because their labels are not complete yet. Updates train on them later. See [late labels](splits.md#late-labels)."),
	"spec.data.label_delay.days":                means("How many days after its record a label may still change.").in(0, 3650),
	"spec.data.label_delay.column":              means("The column with the time of a record, as a date or a Unix time.").byDefault("that of the `clock` field, or of the holdout"),
	"spec.data.label_delay.tasks":               means("The tasks whose labels are late. The others train on the newest records at once.").byDefault("all but the binary tasks whose newest labels are clearly complete"),
	"spec.data.label_delay.window.prompt":       means("The tasks whose labels do not wait."),
	"spec.data.label_delay.window.prompt_from":  means("The Unix time up to which earlier jobs have trained these tasks.").in(0, 1<<40),
	"spec.data.label_delay.window.prompt_until": means("The Unix time up to which this job trains them.").in(0, 1<<40),
	"spec.data.label_delay.window.repeating":    means("The new files that repeat records on which these tasks have trained."),
	"spec.data.label_delay.window":              means("The records that this job takes. fathom fills it in. An update also uses it, with 0 days, for files that repeat learned records."),
	"spec.data.label_delay.window.of":           means("The hash of the model that this update continues."),
	"spec.data.label_delay.window.from":         means("The Unix time up to which earlier jobs have trained.").in(0, 1<<40),
	"spec.data.label_delay.window.until":        means("The Unix time from which on records wait.").in(0, 1<<40),
	"spec.data.label_delay.window.earlier":      means("The files of earlier jobs that are read again."),
	"spec.data.label_delay.window.waiting":      means("The files with records that wait."),
	"spec.data.label_delay.window.late":         means("The new files that are older than `from`, and are taken whole."),
}
