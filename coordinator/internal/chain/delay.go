package chain

import (
	"path"
	"time"

	"github.com/fathom-train/fathom/coordinator/job"
)

// With a label delay, a job trains on records of earlier files, and the records of its own files wait.

const tooEarly = "too few records are old enough for data.label_delay, so these files go with the next ones"

// TooEarly is the link under way after its job has found too few records that are old enough. Its files go with the next ones.
func (c Chain) TooEarly() []Link {
	l := c.Active()
	l.State, l.Why = Aside, tooEarly
	l.Early, l.Once, l.Failures = true, false, 0
	return []Link{*l}
}

// Barred names the files whose waiting records no job may take. Those that were skipped at the start are not among them, because
// the model that the chain began with has them.
func (c Chain) Barred() (names []string) {
	for _, l := range c {
		if l.State != Aside || !l.tried() && l.Why != leftOut {
			continue
		}
		for _, f := range l.Files {
			names = append(names, f.Name)
		}
	}
	return names
}

// Superseded returns the member of that name for a job's window.
func (c Chain) Superseded(present []File) func(name string) bool {
	there := byName(present)
	barred := map[string]bool{} // by folder
	for _, name := range c.Barred() {
		if there[bare(name)].Name != "" && job.InPartition(name) {
			barred[path.Dir(bare(name))] = true
		}
	}
	return func(name string) bool { return there[bare(name)].Name == "" && barred[path.Dir(bare(name))] }
}

// Replacements names the files that have replaced those with waiting records, within a delay of the newest.
func (c Chain) Replacements(delay time.Duration) (names []string) {
	learned := c.learned()
	from := newestOf(learned) - int64(delay.Seconds()) - daySeconds
	for _, k := range learned {
		if k.file.Waits && (k.file.Newest >= from || !k.file.Dated()) {
			names = append(names, k.file.Name)
		}
	}
	return names
}
