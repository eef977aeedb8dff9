package chain

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"

	"github.com/fathom-train/fathom/coordinator/job"
)

// Revision says that the table has other records for some periods of a link than its model has learned.
type Revision struct {
	What string `json:"what"`
	// From is the number of the first model whose retraining reads them.
	From uint64 `json:"from"`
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

// Unread reports whether a link has a revision that no retraining has begun to read.
func (c Chain) Unread(l Link) bool {
	return l.State == Trained && l.Revision != nil && !slices.ContainsFunc(c, func(r Link) bool {
		return r.State == Trained && r.Number >= l.Revision.From && r.Fresh != nil && r.Fresh.Why == ""
	})
}

// Revised reports whether a retraining of the newest model would be the first to read a revision of its recent links.
func (c Chain) Revised(seconds int64) bool {
	head := c.Head()
	return slices.ContainsFunc(c[len(c)-c.RecentLinks(seconds):], func(l Link) bool { return c.Unread(l) && l.Revision.From <= head.Number })
}

// At most correctionsMax retrainings read revisions within correctionsSpan models and as many days. A table that is revised every
// night so costs a fifth of a daily training from scratch, and a single correction waits for nothing.
const correctionsMax, correctionsSpan = 2, 10

// MayCorrect reports whether another retraining may be spent on revisions.
func (c Chain) MayCorrect() bool {
	from := newestOf(c.learned()) - correctionsSpan*daySeconds
	models, corrections := 0, 0
	for _, l := range slices.Backward(c) {
		if l.State != Trained {
			continue
		}
		if span := spanOf(l.Files); models >= correctionsSpan && (!span.Dated() || span.Newest <= from) {
			break
		}
		models++
		if l.Fresh != nil && l.Fresh.Corrects {
			corrections++
		}
	}
	return corrections < correctionsMax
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
	for i := range l.Files {
		l.Files[i].Released = false
	}
	return append([]Link{l}, c.letGo(l.Files)...)
}

// letGo returns the links that have some files aside, without those.
func (c Chain) letGo(files []File) (changed Chain) {
	for _, k := range c.places(files) {
		if k.link == nil || k.link.State != Aside {
			continue
		}
		if _, done := changed.find(k.link.Number); !done {
			changed = changed.Apply([]Link{k.link.without(namesOf(files)...)})
		}
	}
	return changed
}

// Skip sets a backfill aside that no retraining would read. Somebody can still release it for an update.
func (c Chain) Skip(d Difference) []Link {
	const why = "its records are far older than the model's, and this follower does not retrain"
	files := d.Added()
	for i := range files {
		files[i].HeldBack = why
	}
	return c.hold(Link{Why: why, Files: files})
}

// Revise settles a difference, and returns the links that change. The first is the one that counts, and the others only forget
// files. found has what the gate says of each period, and is empty if there is no gate.
func (c Chain) Revise(d Difference, found []Finding) []Link {
	if broken := d.broken(found); len(broken) > 0 {
		return append(c.hold(Link{Why: heldBack, Files: broken, Reviewed: true}), c.missing(d, broken)...)
	}
	added := d.Added()
	now := slices.Concat(d.Periods...)
	var before []File
	for _, k := range d.learned {
		before = append(before, k.file)
	}
	replaced := namesOf(slices.Concat(before, now))
	changed := Chain{}
	for _, k := range d.learned {
		if _, done := changed.find(k.link.Number); !done {
			changed = changed.Apply([]Link{c.current(k.link).withBytes().without(replaced...)})
		}
	}
	home := c.current(c.homeOf(d)).withBytes().without(replaced...)
	now = identified(now, found)
	waits := len(found) > 0 && !slices.ContainsFunc(found, func(f Finding) bool { return !f.Waits })
	for i := range now {
		now[i].Waits = slices.ContainsFunc(found, func(f Finding) bool { return f.Waits })
		now[i].Released, now[i].Deleted, now[i].Replaces = false, false, 0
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
	if !home.fits() {
		const why = "its model has too many files for more: compact them"
		for i := range added {
			added[i].HeldBack = why
		}
		return c.hold(Link{Why: why, Files: added, Reviewed: true})
	}
	rest := slices.DeleteFunc(changed.Apply(c.letGo(added)), func(l Link) bool { return l.Number == home.Number })
	return append([]Link{home}, rest...)
}

// missing returns the links with the files that broken ones have replaced, marked as deleted. Retrainings now lack their records.
func (c Chain) missing(d Difference, broken []File) (changed Chain) {
	span := spanOf(broken)
	now := byName(slices.Concat(d.Periods...))
	for _, k := range d.learned {
		if same(now[bare(k.file.Name)], k.file) || span.Dated() && !span.Overlaps(k.file.Span) {
			continue
		}
		l := c.current(k.link)
		if at, ok := changed.find(l.Number); ok {
			l = changed[at]
		}
		changed = changed.Apply([]Link{l.withDeleted([]File{k.file})})
	}
	return changed
}

func (l Link) withDeleted(files []File) Link {
	gone := byName(files)
	l.Files = slices.Clone(l.Files)
	for i, f := range l.Files {
		l.Files[i].Deleted = f.Deleted || gone[bare(f.Name)].Name != ""
	}
	return l
}

// current returns a link as the chain has it now. Earlier differences may have changed it.
func (c Chain) current(l *Link) Link {
	at, _ := c.find(l.Number)
	return c[at]
}

// broken returns the new files of the periods that have failed, unless somebody has released them.
func (d Difference) broken(found []Finding) (held []File) {
	for p, finding := range found {
		for _, f := range d.Periods[p] {
			if added, ok := d.added[bare(f.Name)]; ok && finding.Why != "" && !added.Released {
				added.HeldBack = finding.Why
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
	for _, k := range slices.Concat(d.learned, c.places(d.Added())) {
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

// sameRecords reports whether the gate has found the same records in both. The digests of periods add up.
func sameRecords(a, b []File) bool {
	sum := func(files []File) (records int64, digest uint64) {
		for _, f := range files {
			part, _ := strconv.ParseUint(f.Digest, 16, 64) // 0 for all but the first file of a period
			records += f.Records
			digest += part
		}
		return records, digest
	}
	recordsA, digestA := sum(a)
	recordsB, digestB := sum(b)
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
	own := job.FolderSpan(name).Dated() || job.InPartition(name)
	if own && len(periods(files)) == 1 && path.Dir(bare(files[len(files)-1].Name)) == path.Dir(name) {
		return name[:len(name)-len(path.Base(name))-1]
	}
	return fmt.Sprintf("%s (and %d more)", name, len(files)-1)
}

// Deleted returns a link whose files have been deleted while older ones are still there, with that noted, or nil. The oldest
// files leave by a rule of retention, which corrects nothing.
func (c Chain) Deleted(present []File) []Link {
	if c.Head() == nil || c.Active() != nil {
		return nil
	}
	t := c.table(present)
	var unlearned []File
	for i, k := range c.places(present) {
		if !k.trained() || !same(k.file, present[i]) {
			unlearned = append(unlearned, present[i])
		}
	}
	successors := periods(unlearned)
	var l Link
	var deleted []File
	for _, k := range t.learned {
		f := k.file
		replaced := func(p []File) bool { return spanOf(p).Overlaps(f.Span) }
		if f.Deleted || t.present[bare(f.Name)].Name != "" || t.oldest == 0 || t.oldest >= f.Oldest || slices.ContainsFunc(successors, replaced) {
			continue
		}
		if k.link.Number == cmp.Or(l.Number, k.link.Number) {
			l = *k.link
			deleted = append(deleted, f)
		}
	}
	if len(deleted) == 0 {
		return nil
	}
	return []Link{c.revised(l.withDeleted(deleted), Called(deleted)+" has been deleted")}
}
