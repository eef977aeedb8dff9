package chain

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/proto/job/timespan"
)

// known is what the files that are there tell about those that the chain has.
type known struct {
	learned []linkedFile
	present map[string]File
	// newest is the time of the newest learned records, and matured that of the newest whose labels are complete. Both may be 0.
	newest, matured int64
	// oldest is the earliest end of a learned file that is still there, or 0.
	oldest int64
	// changed is when the last lasting change began, or 0.
	changed int64
	// spans are those of the learned periods up to newest.
	spans []timespan.Span
	// gone are the periods of the learned files that are no longer as they were.
	gone []gonePeriod
	// goneAside are the periods that were rolled back, left out or unusual, and of which a file has since changed or gone. Their
	// digests recognize the same records in new files, which must then stay aside too.
	goneAside []gonePeriod
}

type gonePeriod struct {
	link  *Link // nil for a learned period
	files []File
	names map[string]File
	span  timespan.Span
}

func newGonePeriod(l *Link, files []File) gonePeriod {
	return gonePeriod{l, files, byName(files), spanOf(files)}
}

func (c Chain) known(t Table) *known {
	if !t.Periods { // the files of a list have no times, and replace nothing
		return &known{}
	}
	k := &known{learned: c.learned(), present: byName(t.Present)}
	var gone, dated []File
	for _, at := range k.learned {
		if !k.has(at.file) {
			gone = append(gone, at.file)
		} else if at.file.Dated() {
			k.oldest = min(cmp.Or(k.oldest, at.file.Newest), at.file.Newest)
		}
	}
	// A wrong date must not outlive its repair. But in a folder that is emptied after each update, all learned files are gone.
	end := spanOf(t.Settled).Newest
	for _, at := range k.learned {
		if f := at.file; f.Dated() && (f.Oldest <= end || k.oldest == 0 || k.has(f)) {
			dated = append(dated, f)
		}
	}
	for _, p := range periods(dated) {
		span := spanOf(p)
		k.spans = append(k.spans, span)
		k.newest = max(k.newest, span.Newest)
		if t.Delay == 0 || span.Newest <= end-int64(t.Delay.Seconds()) {
			k.matured = max(k.matured, span.Newest)
		}
	}
	for _, p := range periods(gone) {
		k.gone = append(k.gone, newGonePeriod(nil, p))
	}
	for i := range c {
		k.addGoneAside(&c[i])
		if c[i].State == Trained && c[i].Retook != "" {
			k.changed = min(spanOf(c[i].Files).Oldest, k.newest)
		}
	}
	return k
}

func (k *known) addGoneAside(l *Link) {
	if l.State != Aside {
		return
	}
	for _, p := range periods(l.Files) {
		if records, _ := identity(p); records > 0 && l.StateOf(p[0]).In(RolledBack, LeftOut, Unusual) && !k.hasAll(p) {
			k.goneAside = append(k.goneAside, newGonePeriod(l, p))
		}
	}
}

// has reports whether a file is there as it was.
func (k *known) has(f File) bool {
	now, there := k.present[bare(f.Name)]
	return there && Same(now, f)
}

func (k *known) hasAll(files []File) bool {
	return !slices.ContainsFunc(files, func(f File) bool { return !k.has(f) })
}

// workingFolder is the last name of that of a job that writes to the table.
const workingFolder = "_temporary"

// Rewriting reports whether learned files are gone from a folder that a job is writing to. Its output may replace them, so they do
// not count as deleted, and no retraining begins without them.
func (p *Plan) Rewriting() bool {
	for _, writer := range p.Present {
		folder, name := path.Split(bare(writer.Name))
		rewritten := func(g gonePeriod) bool {
			expired := g.span.Dated() && p.known.oldest >= g.span.Oldest
			return !expired && strings.HasPrefix(g.files[0].Name, folder)
		}
		if name == workingFolder && slices.ContainsFunc(p.known.gone, rewritten) {
			return true
		}
	}
	return false
}

// mayBeIn reports whether a file may have records of the period.
func (p gonePeriod) mayBeIn(f File, byTime bool) bool {
	// Without times, only a table's log or a partition says that.
	rewritten := !f.Dated() && (f.Rewritten || timespan.IsPart(f.Name))
	return p.names[bare(f.Name)].Name != "" || byTime && p.span.Overlaps(f.Span) || rewritten && path.Dir(bare(p.files[0].Name)) == path.Dir(bare(f.Name))
}

// replaces counts the learned files that are gone, and whose records a file may have.
func (k *known) replaces(f File) (files int) {
	// Where files are deleted soon after they were read, the next piece of the newest day replaces nothing.
	inbox := f.Dated() && f.Oldest >= k.newest-daySeconds && (k.oldest == 0 || k.oldest >= f.Oldest)
	for _, p := range k.gone {
		if p.mayBeIn(f, !inbox) {
			files += len(p.files)
		}
	}
	return files
}

// goneAsideOf returns the period of goneAside whose records a new or changed file may have, or nil.
func (k *known) goneAsideOf(f File, at linkedFile) *gonePeriod {
	for i, p := range k.goneAside {
		if (at.link == nil || at.link == p.link) && p.mayBeIn(f, true) {
			return &k.goneAside[i]
		}
	}
	return nil
}

// old reports whether the model has learned a lasting change after some records, or too many days, for them to give an update.
// A pause does not count, so neither does the distance to a few days with a wrong date.
func (k *known) old(s timespan.Span) bool {
	var later int64
	for _, learned := range k.spans {
		later += max(0, min(learned.Newest-s.Newest, max(learned.Seconds()+1, daySeconds)))
	}
	return s.Dated() && (s.Newest < k.changed || later > max(lateSeconds, s.Seconds()/16))
}
