package chain

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/timespan"
)

// Limits of the files that a job can name, so that its spec and the link fit into one write. A table's link may have more.
const (
	FilesMax     = 1000
	filesBytes   = 200 << 10 // of their names
	fileOverhead = 8
	// sourcesMax bounds the links that they are taken out of.
	sourcesMax = 50
	// jobFilesMax bounds those of a table's job, whose list has some bytes for each.
	jobFilesMax = 80_000
)

// FitOneJob reports whether a job can name all of some files.
func FitOneJob(files []File) bool {
	size := 0
	for _, f := range files {
		size += len(f.Name) + fileOverhead
	}
	return len(files) <= FilesMax && size <= filesBytes
}

// Take is the next link, with the files that its job trains on, and the links that it changes. It is nil if nothing is to be done.
func (p *Plan) Take() []Link {
	c := p.chain
	if active := c.Active(); active != nil {
		if active.Orphan() {
			return []Link{*active}
		}
		return nil
	}
	next := Link{Number: c.next(), State: Training, Table: p.Periods}
	if again := c.last(Again); again != nil {
		part := again.half()
		if again.Once {
			part, next.Once, next.Failures = again.Files, true, again.Failures
		}
		next.Files, next.Since, next.TablesReleased = part, again.Since, again.TablesReleased
		rest := again.without(Names(part)...)
		if len(rest.Files) == 0 {
			rest.setAside(New, rest.Why)
		}
		return []Link{rest, next}
	}
	if at := slices.IndexFunc(p.Decisions, func(d Decision) bool { return d.Action == Retry }); at >= 0 {
		f, was := p.Decisions[at].Files[0], p.Decisions[at].linked[0]
		f.Late = was.file.Late || cmp.Or(c.Head(), was.link).Number > was.link.Number
		next.Files, next.Once, next.Failures = []File{f}, true, was.link.Failures
		return []Link{was.link.without(f.Name), p.withoutRepeated(next)}
	}
	taken := map[*Link][]string{}
	size := 0
	for _, w := range withQuiet(p.waiting()) {
		if size += len(w.Name) + fileOverhead; !p.Periods && (len(next.Files) == FilesMax || size > filesBytes && len(next.Files) > 0) {
			break
		}
		// Released files are not checked, so they share no job with others.
		if len(taken) == sourcesMax && taken[w.aside] == nil || len(next.Files) > 0 && next.Files[0].Overruled != w.Overruled {
			break
		}
		next.Files = append(next.Files, w.File)
		if w.Decision.State.In(Unusual, Unfinished) {
			next.Retook = p.retook
		}
		if w.Decision.State == Unusual && w.Overruled {
			next.Note = Called(w.Files) + ": " + w.Reason
		}
		if served, ok := job.ParseServed(w.Name); ok {
			next.Day = max(next.Day, served.Day())
		}
		if w.aside != nil {
			taken[w.aside] = append(taken[w.aside], w.Name)
			next.TablesReleased = next.TablesReleased || w.Decision.State == Released && w.aside.ByTables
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
	return append(changed, p.withoutRepeated(next))
}

// half returns the files to try first when one of the link's has failed its job. Periods stay whole as long as there are several.
func (l *Link) half() []File {
	if all := l.Periods(); len(all) > 1 && len(all) < len(l.Files) {
		return slices.Concat(all[:(len(all)+1)/2]...)
	}
	return l.Files[:(len(l.Files)+1)/2]
}

// waiting is a file to be trained on, with the link that it was aside in and its position among the settled files.
type waiting struct {
	File
	*Decision
	aside *Link
	at    int
}

// waiting returns the files of the next job. If they are too many, an update has the oldest. A first job has the newest, because its
// holdout lies among those, and the others then count as a backfill.
func (p *Plan) waiting() (all []waiting) {
	newest := timespan.Span{Oldest: p.known.newest, Newest: p.known.newest}
	for i, d := range p.Decisions {
		for n, f := range d.Files {
			w := waiting{File: f, Decision: &p.Decisions[i], at: d.order[n]}
			w.Late = w.at < p.lastLearned && !f.Quiet
			if f.Dated() && newest.Dated() { // the names of parts have no order
				w.Late = f.Newest < newest.Newest && !f.SameDay(newest) && !f.Quiet
			}
			if !d.linked[n].trained() {
				w.aside = d.linked[n].link
			}
			if d.Action == Update || f.Quiet {
				all = append(all, w)
			}
		}
	}
	if p.chain.Head() == nil && p.Periods {
		all = all[max(0, len(all)-jobFilesMax):]
	} else if p.Periods {
		all = all[:min(len(all), jobFilesMax)]
	}
	slices.SortFunc(all, func(a, b waiting) int { return a.at - b.at })
	return all
}

// withoutRepeated lets a link's job pass over the learned records in files that replace earlier ones and bring new days.
func (p *Plan) withoutRepeated(l Link) Link {
	newest := p.known.newest
	var added float64
	for _, f := range l.Files {
		share := 1.0
		if f.Replaces > 0 && beyond(f, newest) && f.Oldest <= newest {
			l.Since = newest + 1
			share = float64(f.Newest-newest) / float64(f.Seconds())
		}
		added += float64(share * float64(f.Size))
	}
	if l.Since > 0 {
		l.Bytes = int64(added) + 1
	}
	return l
}
