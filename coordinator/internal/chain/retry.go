package chain

import (
	"path"
	"slices"
	"time"
)

// Without a success in between, the first retry comes after retryPause, and later ones at least every retryPauseMax.
const retryPause, retryPauseMax = time.Minute, 24 * time.Hour

// Base is the last element of the file's name.
func (f File) Base() string { return path.Base(bare(f.Name)) }

// Interrupted is Failed for a reason other than the content of the files. One that ends up aside becomes Due.
// With lasting, trying the same files again at once is of no use.
func (c Chain) Interrupted(why string, lasting bool) []Link {
	changed := c.Failed(why, lasting)
	if l := &changed[0]; l.State == Aside {
		l.Failures = c.Active().Failures + 1
	}
	return changed
}

// Due returns an interrupted link whose file is to be tried again, in a job of its own: after a success, or when no
// job has failed for a while (calm). Both waits double with each failure, so a hopeless file costs little.
func (c Chain) Due(seen []File, calm time.Duration) (due []Link) {
	if c.Active() != nil || c.last(Again) != nil {
		return nil
	}
	successes := 0
	for _, l := range slices.Backward(c) {
		if l.State == Trained {
			successes++
		}
		if l.State != Aside || l.Failures <= 0 || len(l.Files) != 1 {
			continue
		}
		file, wait := l.Files[0], 1<<min(l.Failures-1, 20)
		if (successes >= wait || calm >= min(time.Duration(wait)*retryPause, retryPauseMax)) &&
			slices.ContainsFunc(seen, func(f File) bool { return bare(f.Name) == bare(file.Name) && same(f, file) }) {
			file.Late = file.Late || successes > 0
			l.State, l.Once, l.Files = Again, true, []File{file}
			due = []Link{l} // the oldest is found last
		}
	}
	return due
}

// Retrain gives up the head if it has that number and the model before is still kept. Its files are trained on again.
func (c Chain) Retrain(number uint64, why string) []Link {
	at, _ := c.find(number)
	l, before := c.Head(), c[:at].Head()
	if l == nil || l.Number != number || before != nil && before.Checkpoint == "" {
		return nil
	}
	l.State, l.Once, l.Why = Again, true, why
	return []Link{*l}
}

// Unsplit is the first link after its job has found a split without records. That is no fault of any file, so none is sought. They
// are tried again with the next ones, or with a changed job.
func (c Chain) Unsplit(why string) []Link {
	changed := c.TooEarly()
	changed[0].Why = why
	return changed
}

// RetryUnsplit lets those files be trained.
func (c Chain) RetryUnsplit() (changed []Link) {
	for _, l := range c {
		if l.State == Aside && l.Early && l.Why != tooEarly && len(l.Files) > 0 {
			changed = append(changed, l.released())
		}
	}
	return changed
}
