package chain

import (
	"cmp"
	"path"
	"slices"

	"github.com/fathom-train/fathom/coordinator/job"
)

// A follower compares the table with what it has learned. New periods at the end give an update. Whatever else differs is a
// Difference: the files that are there now take the place of the learned ones in their link, and if they have other records,
// a retraining becomes due.

// Difference is some periods, whose files are not those that the newest model has learned.
type Difference struct {
	// Periods have the files that are there now.
	Periods [][]File
	// Backfill says that nothing is replaced.
	Backfill bool
	// added are those of the files that the model lacks, and learned the files that it has of these periods.
	added   map[string]File
	learned []place
}

// table is what the files that are there tell about those that were learned.
type table struct {
	learned []place
	present map[string]File
	newest  int64
	// gone are the periods of the learned files that are no longer as they were.
	gone []gonePeriod
	// oldest is the earliest end of a learned file that is still there, or 0.
	oldest int64
}

type gonePeriod struct {
	span  job.Span
	files map[string]File
	// folder is that of the first.
	folder string
}

func (c Chain) table(present []File) *table {
	t := &table{learned: c.learned(), present: byName(present)}
	t.newest = newestOf(t.learned)
	var gone []File
	for _, k := range t.learned {
		if !t.has(k.file) {
			gone = append(gone, k.file)
		} else if k.file.Dated() {
			t.oldest = min(cmp.Or(t.oldest, k.file.Newest), k.file.Newest)
		}
	}
	for _, p := range periods(gone) {
		t.gone = append(t.gone, gonePeriod{spanOf(p), byName(p), path.Dir(bare(p[0].Name))})
	}
	return t
}

// has reports whether a file is there as it was.
func (t *table) has(f File) bool {
	now, there := t.present[bare(f.Name)]
	return there && same(now, f)
}

// replaces counts the learned files that are gone, and whose records a file may have.
func (t *table) replaces(f File) (files int) {
	// Where files are deleted soon after they were read, the next piece of the newest day replaces nothing.
	inbox := f.Dated() && f.Oldest >= t.newest-daySeconds && (t.oldest == 0 || t.oldest >= f.Oldest)
	// Without times, only a table's log or a partition says that.
	rewritten := !f.Dated() && (f.Rewritten || job.IsPart(f.Name))
	for _, p := range t.gone {
		if p.files[bare(f.Name)].Name != "" || !inbox && p.span.Overlaps(f.Span) || rewritten && p.folder == path.Dir(bare(f.Name)) {
			files += len(p.files)
		}
	}
	return files
}

// withoutRepeated lets a link's job pass over the learned records in files that replace earlier ones and bring new days.
func (c Chain) withoutRepeated(l Link, seen []File) Link {
	t := c.table(seen)
	var added float64
	for i, f := range l.Files {
		l.Files[i].Replaces = t.replaces(f)
		share := 1.0
		if l.Files[i].Replaces > 0 && beyond(f, t.newest) && f.Oldest <= t.newest {
			l.Since = t.newest + 1
			share = float64(f.Newest-t.newest) / float64(f.Seconds())
		}
		added += float64(share * float64(f.Size))
	}
	if l.Since > 0 {
		l.Bytes = int64(added) + 1
	}
	return l
}

// unlearnable returns the files that the model lacks and that give no update.
func (c Chain) unlearnable(t *table, seen []File) (files []File) {
	waits := map[string]waiting{}
	stale := map[string]bool{} // by the period, because the bound may lie between the parts of one day
	for _, p := range job.Periods(c.waiting(seen), func(w waiting) (string, job.Span) { return w.Name, w.Span }) {
		recent := slices.ContainsFunc(p, func(w waiting) bool { return !old(w.File, t.newest) })
		for _, w := range p {
			waits[bare(w.Name)] = w
			stale[bare(w.Name)] = !recent
		}
	}
	for i, k := range c.places(seen) {
		f := seen[i]
		w, waiting := waits[bare(f.Name)]
		changed := k.trained() && !same(k.file, f)
		held := k.link != nil && k.link.State == Aside && k.file.HeldBack != ""
		if !waiting && !changed && !held || w.Quiet || isServed(f) || beyond(f, t.newest) {
			continue
		}
		f.Released, f.Replaces = w.Released, t.replaces(f)
		switch {
		case !waiting && !changed: // a compaction is held back as a duplicate for as long as its parts are still there
			if f.Replaces > 0 && f.Replaces != k.file.Replaces {
				files = append(files, f)
			}
		case changed, f.Replaces > 0, w.checked && k.link.Reviewed, !w.checked && stale[bare(f.Name)]:
			files = append(files, f)
		}
	}
	return files
}

// Differences returns those between the files that are there and the newest model. seen are the present files that no longer grow.
func (c Chain) Differences(seen, present []File) (all []Difference) {
	if c.Head() == nil || c.Active() != nil || c.last(Again) != nil {
		return nil
	}
	if len(c.Recent(seen, 0)) == len(seen) { // as at nearly every look
		return nil
	}
	t := c.table(present)
	added := c.unlearnable(t, seen)
	if len(added) == 0 {
		return nil
	}
	entries := slices.Clone(t.learned)
	changed := map[string]bool{} // also those that only a digest stands for
	for i, k := range c.places(added) {
		entries = append(entries, place{file: added[i]})
		changed[bare(added[i].Name)] = k.trained()
	}
	for _, group := range related(entries) {
		d := Difference{Backfill: true, added: map[string]File{}}
		var now []File
		for _, k := range group {
			switch {
			case k.link == nil:
				d.added[bare(k.file.Name)] = k.file
				d.Backfill = d.Backfill && !changed[bare(k.file.Name)]
				now = append(now, k.file)
			case t.has(k.file):
				now = append(now, k.file)
				d.learned = append(d.learned, k)
			default:
				d.Backfill = false
				d.learned = append(d.learned, k)
			}
		}
		if len(d.added) > 0 {
			slices.SortStableFunc(now, func(a, b File) int { return cmp.Compare(a.Name, b.Name) })
			d.Periods = periods(slices.CompactFunc(now, func(a, b File) bool { return a.Name == b.Name }))
			all = append(all, d)
		}
	}
	return all
}

// related groups files that may have each other's records: those of a period, of periods that overlap, and of one name.
func related(entries []place) (groups [][]place) {
	rewritten := map[string]bool{}
	for _, k := range entries {
		if k.file.Rewritten && !k.file.Dated() {
			rewritten[path.Dir(bare(k.file.Name))] = true
		}
	}
	all := job.Periods(entries, func(k place) (string, job.Span) {
		if folder := path.Dir(bare(k.file.Name)); rewritten[folder] {
			return folder, k.file.Span
		}
		return k.file.Name, k.file.Span
	})
	// Each period points to another of its group, and the first one to itself.
	first := make([]int, len(all))
	root := func(p int) int {
		for first[p] != p {
			p = first[p]
		}
		return p
	}
	join := func(p, q int) {
		p, q = root(p), root(q)
		first[max(p, q)] = min(p, q)
	}
	spans := make([]job.Span, len(all))
	named := map[string]int{}
	for p, period := range all {
		first[p] = p
		for _, k := range period {
			spans[p] = spans[p].With(k.file.Span)
			if q, ok := named[bare(k.file.Name)]; ok {
				join(p, q)
			}
			named[bare(k.file.Name)] = p
		}
		for q := range p {
			if spans[q].Overlaps(spans[p]) {
				join(p, q)
			}
		}
	}
	groups = make([][]place, len(all))
	for p, period := range all {
		groups[root(p)] = append(groups[root(p)], period...)
	}
	return groups
}
