package chain

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/proto/job/timespan"
)

// Revision says that the table has other records for some periods of a link than its model has learned.
type Revision struct {
	What string `json:"what"`
	// From is the number of the first model whose retraining reads them.
	From uint64 `json:"from"`
	// Accepted says that somebody wants the retrained model even if it is the weaker one.
	Accepted bool `json:"accepted,omitempty"`
}

// revised returns a link with a revision, which the next retraining that begins will read.
func (c Chain) revised(l Link, what string) Link {
	head := c.Head()
	l.Revision = &Revision{What: what, From: head.Number}
	if head.Fresh != nil {
		l.Revision.From++
	}
	return l
}

// Progress is how far a revision has come.
type Progress struct {
	// Read says that a retrained model has it, and Served that the newest model descends from one that has.
	Read, Served bool
	// Refused is why the last retraining that read it has not been used.
	Refused string
}

// Progress returns that of a link's revision. A link without one counts as served.
func (c Chain) Progress(of Link) (p Progress) {
	if of.State != Trained || of.Revision == nil {
		return Progress{Read: true, Served: true}
	}
	for _, l := range c {
		if l.State != Trained || l.Number < of.Revision.From {
			continue
		}
		if p.Read && !l.Dropped {
			return Progress{Read: true, Served: true}
		}
		if p.Read {
			p.Refused = cmp.Or(l.Comparison, "the retrained model is not used")
		}
		p.Read = l.Fresh != nil && l.Fresh.Why == ""
		if l.Fresh != nil && !p.Read {
			p.Refused = "the retraining has failed: " + l.Fresh.Why
		}
	}
	return p
}

// Revised reports whether a retraining of the newest model would be the first to read a revision of its recent links. If one of
// those waits for the next update, the others wait with it.
func (c Chain) Revised(seconds int64) bool {
	unread := slices.DeleteFunc(slices.Clone(c[len(c)-c.RecentLinks(seconds):]), func(l Link) bool { return c.Progress(l).Read })
	return len(unread) > 0 && !slices.ContainsFunc(unread, func(l Link) bool { return l.Revision.From > c.Head().Number })
}

// Unserved returns the recent links with a revision that the newest model lacks.
func (c Chain) Unserved(seconds int64) []Link {
	return slices.DeleteFunc(slices.Clone(c[len(c)-c.RecentLinks(seconds):]), func(l Link) bool { return c.Progress(l).Served })
}

// AcceptRetrained lets the next retrained model win, because it has the revisions that the newest model lacks.
func (c Chain) AcceptRetrained() ([]Link, error) {
	changed := c.Unserved(0)
	for i, l := range changed {
		changed[i].Revision = &Revision{What: l.Revision.What, From: max(l.Revision.From, c.Head().Number), Accepted: true}
	}
	if len(changed) == 0 {
		return nil, errors.New("the newest model lacks no change of the table")
	}
	return changed, nil
}

// Accepted reports whether that is still to happen.
func (c Chain) Accepted() bool {
	return slices.ContainsFunc(c.Unserved(0), func(l Link) bool { return l.Revision.Accepted })
}

// Added returns the files of the difference that the model lacks.
func (d Difference) Added() (files []File) {
	for _, f := range slices.Concat(d.Periods...) {
		if added, ok := d.added[bare(f.Name)]; ok {
			files = append(files, added)
		}
	}
	return files
}

// hold returns the links after some files are set aside without a job.
func (c Chain) hold(l Link) []Link {
	l.Number, l.State, l.Table = c.next(), Aside, true
	return append([]Link{l}, c.letGo(l.Files)...)
}

// letGo returns the links that have some files aside, without those.
func (c Chain) letGo(files []File) Chain {
	aside := slices.DeleteFunc(c.locate(files), func(k linkedFile) bool { return k.link == nil || k.link.State != Aside })
	return c.each(aside, func(l Link) Link { return l.without(Names(files)...) })
}

// each returns the links of some files after a change, each once. It goes by the chain as it is now, which earlier differences may
// have changed.
func (c Chain) each(linked []linkedFile, change func(Link) Link) (changed Chain) {
	for _, k := range linked {
		if _, done := changed.find(k.link.Number); !done {
			changed = changed.Apply([]Link{change(c.current(k.link))})
		}
	}
	return changed
}

// Skip sets a backfill aside that no retraining would read. Somebody can still release it for an update.
func (c Chain) Skip(d Difference) []Link {
	const why = "its records are far older than the model's, and this follower does not retrain"
	files := d.Added()
	for i := range files {
		files[i].holdBack(why, true)
	}
	return c.hold(Link{Cause: Skipped, Why: why, Files: files})
}

// Revise settles a difference, and returns the links that change. The first is the one that counts, and the others only forget
// files. found has what the gate says of each period, and is empty if there is no gate.
func (c Chain) Revise(d Difference, found []Finding) []Link {
	if d.goneAside != nil {
		return []Link{c.reviseAside(d, found)}
	}
	if broken := d.broken(found); len(broken) > 0 {
		return append(c.hold(Link{Cause: Failed, Why: heldBack, Files: broken, Reviewed: true}), c.missing(d, broken)...)
	}
	added := d.Added()
	now := slices.Concat(d.Periods...)
	before := filesOf(d.learned)
	replaced := Names(slices.Concat(before, now))
	changed := c.each(d.learned, func(l Link) Link { return l.withBytes().without(replaced...) })
	home := c.current(c.homeOf(d)).withBytes().without(replaced...)
	now = identified(now, found)
	waits := len(found) > 0 && !slices.ContainsFunc(found, func(f Finding) bool { return !f.Waits })
	for i := range now {
		now[i].Waits = slices.ContainsFunc(found, func(f Finding) bool { return f.Waits })
		now[i].Overruled, now[i].Deleted, now[i].Replaces = false, false, 0
	}
	if !waits && (!sameRecords(before, now) || slices.ContainsFunc(before, func(f File) bool { return f.Deleted })) {
		home = c.revised(home, d.what())
		// Without times, the newest arrival is all that says what is new. So its new state gives an update, as a new file would.
		certain := len(found) == 0 || slices.ContainsFunc(before, func(f File) bool { return f.Records > 0 })
		if head := c.Head(); home.Number == head.Number && !added[0].Dated() && !d.Backfill && certain {
			home.Revision.From = head.Number + 1
			now = slices.DeleteFunc(now, func(f File) bool { return d.added[bare(f.Name)].Name != "" })
			added = nil
		}
	}
	home.Files = append(home.Files, now...)
	rest := slices.DeleteFunc(changed.Apply(c.letGo(added)), func(l Link) bool { return l.Number == home.Number })
	return append([]Link{home}, rest...)
}

// reviseAside returns the link of a period that was set aside, and whose files have changed. The same records stay as they are,
// under their new names. Other records are new, so the link only forgets which ones it had.
func (c Chain) reviseAside(d Difference, found []Finding) Link {
	before := d.goneAside.files
	now := identified(slices.Concat(d.Periods...), found)
	if !sameRecords(before, now) {
		now = identified(before, nil)
	}
	for i := range now {
		now[i].State = cmp.Or(now[i].State, before[0].State)
		now[i].HeldBack = before[0].HeldBack
	}
	l := c.current(d.goneAside.link).without(Names(before)...)
	l.Files = append(l.Files, now...)
	return l
}

// missing returns the links with the files that broken ones have replaced, marked as deleted. Retrainings now lack their records.
func (c Chain) missing(d Difference, broken []File) Chain {
	span := spanOf(broken)
	now := byName(slices.Concat(d.Periods...))
	lost := slices.DeleteFunc(slices.Clone(d.learned), func(k linkedFile) bool {
		return Same(now[bare(k.file.Name)], k.file) || span.Dated() && !span.Overlaps(k.file.Span)
	})
	return c.each(lost, func(l Link) Link { return l.withDeleted(filesOf(lost)) })
}

func (l Link) withDeleted(files []File) Link {
	gone := byName(files)
	l.Files = slices.Clone(l.Files)
	for i, f := range l.Files {
		l.Files[i].Deleted = f.Deleted || gone[bare(f.Name)].Name != ""
	}
	return l
}

func (c Chain) current(l *Link) Link {
	at, _ := c.find(l.Number)
	return c[at]
}

// broken returns the new files of the periods that have failed, unless somebody has released them.
func (d Difference) broken(found []Finding) (held []File) {
	for p, finding := range found {
		for _, f := range d.Periods[p] {
			if added, ok := d.added[bare(f.Name)]; ok && finding.Why != "" && !added.Overruled {
				added.holdBack(finding.Why, false)
				if !d.Backfill { // also if only a digest stands for the learned file
					added.Replaces = max(1, added.Replaces)
				}
				held = append(held, added)
			}
		}
	}
	return held
}

// homeOf returns the link that gets the files of a difference: the newest that had some of its periods. A backfill goes to the
// oldest link with newer records, so that it leaves the recent ones with those.
func (c Chain) homeOf(d Difference) *Link {
	var home *Link
	for _, k := range slices.Concat(d.learned, c.locate(d.Added())) {
		if k.trained() && (home == nil || k.link.Number > home.Number) {
			home = k.link
		}
	}
	if home != nil {
		return home
	}
	span := spanOf(d.Added())
	for _, k := range c.learned() {
		if k.file.Newest >= span.Newest {
			return k.link
		}
	}
	return c.Head()
}

// identity returns the number and the digest of the records that the gate has found in some periods. Both add up.
func identity(files []File) (records int64, digest uint64) {
	for _, f := range files {
		part, _ := strconv.ParseUint(f.Digest, 16, 64) // 0 for all but the first file of a period
		records += f.Records
		digest += part
	}
	return records, digest
}

func sameRecords(a, b []File) bool {
	recordsA, digestA := identity(a)
	recordsB, digestB := identity(b)
	return recordsA > 0 && recordsA == recordsB && digestA == digestB
}

// what describes the difference for people.
func (d Difference) what() string {
	added := d.Added()
	if d.Backfill {
		return Called(added) + " adds records to earlier days"
	}
	return Called(added) + " has changed since it was trained on"
}

// Called names some files by their folder if they are parts of a partition.
func Called(files []File) string {
	name := bare(files[0].Name)
	if len(files) == 1 {
		return name
	}
	own := timespan.FolderSpan(name).Dated() || timespan.InPartition(name)
	if own && len(periods(files)) == 1 && path.Dir(bare(files[len(files)-1].Name)) == path.Dir(name) {
		return name[:len(name)-len(path.Base(name))-1]
	}
	return fmt.Sprintf("%s (and %d more)", name, len(files)-1)
}

// Deleted returns a link whose files have been deleted while older ones are still there, with that noted, or nil. The oldest files
// leave by a rule of retention, which corrects nothing. A partition is deleted before it is written again, so a deletion counts only
// when the next period arrives.
func (p *Plan) Deleted() []Link {
	c, t := p.chain, p.known
	if t.oldest == 0 || c.Active() != nil || p.With(Update) == nil || p.Rewriting() {
		return nil
	}
	deleted := slices.DeleteFunc(slices.Clone(t.learned), func(k linkedFile) bool {
		replaced := func(d Decision) bool { return spanOf(d.Files).Overlaps(k.file.Span) }
		return k.file.Deleted || t.present[bare(k.file.Name)].Name != "" || t.oldest >= k.file.Oldest || slices.ContainsFunc(p.Decisions, replaced)
	})
	return c.each(deleted, func(l Link) Link {
		own := among(filesOf(deleted), l.Files)
		l = c.revised(l.withDeleted(own), Called(own)+" has been deleted")
		// A date after the newest was wrong, so the real day of that date will replace nothing. The next update may bring the
		// same records under their right date, on which no comparison with the model that has learned them would be fair.
		for i, f := range l.Files {
			if f.Deleted && f.Oldest > t.newest {
				l.Files[i].Span = timespan.Span{}
				l.Revision.From = c.Head().Number + 1
			}
		}
		return l
	})
}
