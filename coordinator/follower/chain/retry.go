package chain

import (
	"path"
	"slices"
	"time"
)

// Base is the last element of the file's name.
func (f File) Base() string { return path.Base(bare(f.Name)) }

// Interrupted is Failed for a reason other than the content of the files. One that ends up aside becomes due.
// With lasting, trying the same files again at once is of no use.
func (c Chain) Interrupted(why string, lasting bool) []Link {
	changed := c.Failed(why, lasting)
	if l := &changed[0]; l.State == Aside {
		l.Failures = c.Active().Failures + 1
	}
	return changed
}

// due reports whether the file of an interrupted link is to be tried again: after a success, or when no job has failed for a while.
// Both waits double with each failure, so a hopeless file costs little.
func (p *Plan) due(l *Link) bool {
	if l.Failures == 0 {
		return false
	}
	later := slices.DeleteFunc(slices.Clone(p.chain), func(other Link) bool { return other.Number < l.Number || other.State != Trained })
	wait := 1 << min(l.Failures-1, 20)
	return len(later) >= wait || p.Calm >= min(time.Duration(wait)*retryPause, retryPauseMax)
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
