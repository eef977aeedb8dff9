package chain

import (
	"slices"
	"sync"

	"github.com/fathom-train/fathom/coordinator/job"
)

// Limits of the files that a job can name, so that its spec and the link fit into one write. A table's link may have more.
const (
	FilesMax     = 1000
	filesBytes   = 200 << 10 // of their names
	fileOverhead = 8
	// sourcesMax bounds the links that they are taken out of.
	sourcesMax = 50
)

// FitOneJob reports whether a job can name all of some files.
func FitOneJob(files []File) bool {
	size := 0
	for _, f := range files {
		size += len(f.Name) + fileOverhead
	}
	return len(files) <= FilesMax && size <= filesBytes
}

// Take is the next link, with the files that its job trains on, and the links that it changes; nil
// when nothing is to be done. seen are the files that are there, whole and in their order.
func (c Chain) Take(seen []File) []Link { return c.take(seen, false) }

// TakePeriods is Take for a table, whose Differences have been settled.
func (c Chain) TakePeriods(seen []File) []Link { return c.take(seen, true) }

func (c Chain) take(seen []File, table bool) []Link {
	if active := c.Active(); active != nil {
		if active.Orphan() {
			return []Link{*active}
		}
		return nil
	}
	next := Link{Number: c.next(), State: Training, Table: table}
	if again := c.last(Again); again != nil {
		part := again.half()
		if again.Once {
			part, next.Once, next.Failures = again.Files, true, again.Failures
		}
		next.Files, next.Since = part, again.Since
		rest := again.without(namesOf(part)...)
		if len(rest.Files) == 0 {
			rest.State = Aside // of nothing
		}
		return []Link{rest, next}
	}
	taken := map[*Link][]string{}
	size := 0
	for _, w := range c.fitting(withQuiet(c.waiting(seen)), table) {
		if size += len(w.Name) + fileOverhead; !table && (len(next.Files) == FilesMax || size > filesBytes && len(next.Files) > 0) {
			break
		}
		// Released files are not checked, so they share no job with others.
		if len(taken) == sourcesMax && taken[w.aside] == nil || len(next.Files) > 0 && next.Files[0].Released != w.Released {
			break
		}
		next.Files = append(next.Files, w.File)
		next.Retook = max(next.Retook, w.retook)
		if served, ok := job.ParseServed(w.Name); ok {
			next.Day = max(next.Day, served.Day())
		}
		if w.aside != nil {
			taken[w.aside] = append(taken[w.aside], w.Name)
		}
	}
	if len(next.Files) == 0 {
		return nil
	}
	var changed []Link
	for i := range c {
		if names := taken[&c[i]]; names != nil {
			changed = append(changed, c[i].without(names...))
		}
	}
	if table {
		next = c.withoutRepeated(next, seen)
	}
	return append(changed, next)
}

// fitting returns as many periods of a table as a link can store. An update begins with the oldest. A first job has the newest,
// because its holdout lies among those. The others then count as a backfill.
func (c Chain) fitting(all []waiting, table bool) []waiting {
	if !table || len(all) <= FilesMax {
		return all
	}
	ordered := slices.Concat(job.Periods(all, func(w waiting) (string, job.Span) { return w.Name, w.Span })...)
	if c.Head() == nil {
		slices.Reverse(ordered)
	}
	var files []File
	for _, w := range ordered {
		files = append(files, w.File)
	}
	for !(Link{Files: files}).fits() {
		files = files[:len(files)*7/8]
	}
	chosen := byName(files)
	return slices.DeleteFunc(all, func(w waiting) bool { return chosen[bare(w.Name)].Name == "" })
}

// half returns the files to try first when one of the link's has failed its job. Periods stay whole as long as there are several.
func (l *Link) half() []File {
	if all := l.Periods(); len(all) > 1 && len(all) < len(l.Files) {
		return slices.Concat(all[:(len(all)+1)/2]...)
	}
	return l.Files[:(len(l.Files)+1)/2]
}

// waiting is a file to be trained on, and the link that it was aside in.
type waiting struct {
	File
	aside *Link
	// checked says that it is as it was when it was set aside. retook is Link.Retook.
	checked bool
	retook  string
}

// Waiting are the files that no link has, those that have changed since they were set aside or have gained new days, and those
// that the gate has held back and that are now released or due for another check.
func (c Chain) Waiting(seen []File) []File {
	var files []File
	for _, w := range c.waiting(seen) {
		if !w.Quiet {
			files = append(files, w.File)
		}
	}
	return files
}

func (c Chain) waiting(seen []File) (all []waiting) {
	var accepted []place // the last released file of each link that the newest model has
	for i := range c {
		if n := len(c[i].Files); n > 0 && c[i].Files[n-1].Released && c[i].State == Trained {
			accepted = append(accepted, place{&c[i], c[i].Files[0]})
		}
	}
	places := c.places(seen)
	last := -1 // of the files seen that a model has
	for i, k := range places {
		if k.trained() {
			last = i
		}
	}
	continues := c.Head() != nil
	newest := sync.OnceValue(func() int64 { return newestOf(c.learned()) })
	completed := completedPeriods(seen, places)
	change, retook := c.lastingChange(seen, places)
	for i, f := range seen {
		k := places[i]
		w := waiting{checked: k.link != nil && same(k.file, f)}
		switch {
		case k.link == nil:
			f.Quiet = continues && f.Merged > 0
		case k.trained() && !w.checked && beyond(f, newest()):
		case k.link.State != Aside:
			continue
		case k.link.Hash != "" && isServed(f):
			f.Quiet = continues
		case !w.checked && (k.link.Job != "" || !isServed(f)): // a removal changes a server's file, which stays left out
		case k.link.Early:
			f.Quiet = true
		case k.file.HeldBack == "":
			continue
		case k.file.Released:
			f.Released = true
		case change[bare(f.Name)].Name != "":
			w.retook = retook
		// A change near a threshold fails on some days and passes on others. The reference then moves without it.
		case k.file.Plausible && !k.file.Rechecked && c.modelsAfter(k.link) >= job.LastingPeriods-1:
			f.Rechecked = true
		case k.file.Short && completed[bare(f.Name)].Name != "":
		// A released file may be the first of a lasting change, so the files after it are checked again.
		case k.link.Why != heldBack || k.link.Reviewed,
			!slices.ContainsFunc(accepted, func(a place) bool { return a.link.Number > k.link.Number && bare(a.file.Name) < bare(f.Name) }):
			continue
		}
		f.Late = i < last && !f.Quiet
		if f.Dated() && newest() > 0 { // the names of parts have no order
			f.Late = f.Newest < newest() && !f.SameDay(job.Span{Oldest: newest(), Newest: newest()}) && !f.Quiet
		}
		w.File = f
		if !k.trained() {
			w.aside = k.link
		}
		all = append(all, w)
	}
	return all
}

func (c Chain) modelsAfter(l *Link) (models int) {
	at, _ := c.find(l.Number)
	for i := at; i < len(c); i++ {
		if c[i].State == Trained {
			models++
		}
	}
	return models
}

// completedPeriods returns the files of the periods that were held back for too few records, and have got more files.
func completedPeriods(seen []File, places []place) map[string]File {
	if !slices.ContainsFunc(places, func(k place) bool { return k.file.Short }) {
		return nil
	}
	var open []File
	for i, k := range places {
		f := seen[i]
		f.Short = k.link != nil && k.link.State == Aside && k.file.Short && same(k.file, f)
		if f.Short || k.link == nil {
			open = append(open, f)
		}
	}
	var completed []File
	for _, p := range periods(open) {
		if (p[0].Dated() || job.InPartition(p[0].Name)) && slices.ContainsFunc(p, func(f File) bool { return !f.Short }) {
			completed = append(completed, p...)
		}
	}
	return byName(completed)
}

// lastingMax bounds the periods that are tried together as a lasting change.
const lastingMax = 14

// lastingChange returns the files that the gate has held back since the newest learned day, if they may now pass together, and
// the name of the newest period. That is tried once.
func (c Chain) lastingChange(seen []File, places []place) (_ map[string]File, newest string) {
	head := c.Head()
	learnedUntil := sync.OnceValue(func() int64 { return newestOf(c.learned()) })
	var held []File
	for i, k := range places {
		if head == nil || k.link == nil || k.link.State != Aside || !k.file.Plausible || !same(k.file, seen[i]) {
			continue
		}
		// An earlier day that was repaired meanwhile does not end a change.
		if k.link.Number > head.Number || k.file.Dated() && k.file.Oldest > learnedUntil() {
			held = append(held, seen[i])
		}
	}
	all := periods(held)
	if len(all) < job.LastingPeriods {
		return nil, ""
	}
	newest = bare(all[len(all)-1][0].Name)
	if slices.ContainsFunc(c, func(l Link) bool { return l.Number > head.Number && l.Retook == newest }) {
		return nil, ""
	}
	return byName(slices.Concat(all[max(0, len(all)-lastingMax):]...)), newest
}
