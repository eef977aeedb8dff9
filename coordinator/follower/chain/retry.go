package chain

import (
	"path"
	"slices"
	"strings"
	"time"
)

// IsAt reports whether a worker's location of a file is that of this one. Workers may have the data's root in other places, so a
// relative name only has to end the location.
func (f File) IsAt(location string) bool {
	name, location := path.Clean(bare(f.Name)), path.Clean(bare(location))
	for strings.HasPrefix(name, "../") {
		name = strings.TrimPrefix(name, "../")
	}
	return location == name || strings.HasSuffix(location, "/"+name)
}

// BlameTables is the link under way after a side table or the catalog has failed its job. Its files stay together, and wait for
// the table.
func (c Chain) BlameTables(why string) []Link {
	l := c.Active()
	l.setAside(Failed, why)
	l.Once, l.Failures, l.ByTables = false, 0, true
	return []Link{*l}
}

// tablesMayPass reports whether a link that has given no model may give one with the side tables and the catalog as they are now.
// Many tables are rewritten every night, so a change counts only until a later model is there. That model has passed with the tables,
// which clears the files that have waited for them, and leaves the blame with all others.
func (p *Plan) tablesMayPass(l *Link) bool {
	if head := p.chain.Head(); head != nil && head.Number > l.Number {
		return l.ByTables
	}
	return l.Tables != "" && p.Tables != "" && l.Tables != p.Tables
}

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
