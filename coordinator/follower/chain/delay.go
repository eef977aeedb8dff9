package chain

import (
	"path"
	"slices"
	"time"

	"github.com/fathom-train/fathom/proto/job/timespan"
)

// With a label delay, a job trains on records of earlier files, and the records of its own files wait.

// TooEarly is the link under way after its job has found too few records for a split. That is no fault of any file, so none is
// sought. They go with the next ones.
func (c Chain) TooEarly(why string) []Link {
	l := c.Active()
	l.setAside(Early, why)
	l.Once, l.Failures = false, 0
	return []Link{*l}
}

// Barred names the files whose waiting records no job may take. Those that were skipped at the start are not among them, because
// the model that the chain began with has them.
func (c Chain) Barred() (names []string) {
	for _, l := range c {
		if l.State == Aside && l.Cause != Skipped {
			names = append(names, Names(l.Files)...)
		}
	}
	return names
}

// Superseded returns the member of that name for a job's window. It also holds for the skipped files, and for what they have replaced.
func (c Chain) Superseded(present []File, skipped ...string) func(name string) bool {
	there := byName(present)
	barred := map[string]bool{} // by folder
	for _, name := range append(c.Barred(), skipped...) {
		if there[bare(name)].Name != "" && timespan.InPartition(name) {
			barred[path.Dir(bare(name))] = true
		}
	}
	return func(name string) bool {
		return slices.Contains(skipped, name) || there[bare(name)].Name == "" && barred[path.Dir(bare(name))]
	}
}

// Replacements names the files that have replaced those with waiting records, within a delay of the newest.
func (c Chain) Replacements(delay time.Duration) (names []string) {
	learned := c.learned()
	from := spanOf(filesOf(learned)).Newest - int64(delay.Seconds()) - daySeconds
	for _, k := range learned {
		if k.file.Waits && (k.file.Newest >= from || !k.file.Dated()) {
			names = append(names, k.file.Name)
		}
	}
	return names
}

// BeforeChange names the waiting files that are older than a link's lasting change, if the labels of that change have matured too.
// They have waited while it was held back, and would now pull the level toward the old rate. The next retraining reads them.
func (c Chain) BeforeChange(l *Link, delay time.Duration) (names []string) {
	change := spanOf(l.Files)
	matured := change.Seconds() - int64(delay.Seconds())
	if l.Retook == "" || !change.Dated() || matured <= (timespan.LastingPeriods-1)*daySeconds {
		return nil
	}
	for _, k := range c.learned() {
		if k.file.Dated() && k.file.Newest < change.Oldest && k.file.Newest >= change.Oldest-int64(delay.Seconds())-daySeconds {
			names = append(names, k.file.Name)
		}
	}
	return names
}
