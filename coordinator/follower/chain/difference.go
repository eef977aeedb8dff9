package chain

import (
	"cmp"
	"path"
	"slices"

	"github.com/fathom-train/fathom/proto/job/timespan"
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
	learned []linkedFile
	// goneAside is the period of known.goneAside that the files are compared with instead, or nil.
	goneAside *gonePeriod
}

// Differences returns those that the gate is to review. They wait while a job is under way.
func (p *Plan) Differences() (all []Difference) {
	c := p.chain
	if c.Active() != nil || c.last(Again) != nil {
		return nil
	}
	entries := slices.Clone(p.known.learned)
	changed := map[string]bool{} // also those that only a digest stands for
	for _, d := range p.Decisions {
		if d.Action != Review {
			continue
		}
		if d.goneAside != nil {
			return []Difference{p.againstAside(d.goneAside)}
		}
		for i, f := range d.Files {
			entries = append(entries, linkedFile{file: f})
			changed[bare(f.Name)] = d.linked[i].trained()
		}
	}
	if len(changed) == 0 { // as at nearly every look
		return nil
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
			case p.known.has(k.file):
				now = append(now, k.file)
				d.learned = append(d.learned, k)
			default:
				d.Backfill = false
				d.learned = append(d.learned, k)
			}
		}
		if len(d.added) > 0 {
			d.Periods = periodsByName(now)
			all = append(all, d)
		}
	}
	return all
}

// againstAside returns the difference between a period of known.goneAside and the files that may have its records now.
func (p *Plan) againstAside(goneAside *gonePeriod) Difference {
	now := slices.DeleteFunc(slices.Clone(goneAside.files), func(f File) bool { return !p.known.has(f) })
	for _, d := range p.Decisions {
		if d.goneAside == goneAside {
			now = append(now, d.Files...)
		}
	}
	return Difference{Periods: periodsByName(now), goneAside: goneAside}
}

func periodsByName(files []File) [][]File {
	slices.SortStableFunc(files, func(a, b File) int { return cmp.Compare(a.Name, b.Name) })
	return periods(slices.CompactFunc(files, func(a, b File) bool { return a.Name == b.Name }))
}

// related groups files that may have each other's records: those of a period, of periods that overlap, and of one name.
func related(entries []linkedFile) (groups [][]linkedFile) {
	rewritten := map[string]bool{}
	for _, k := range entries {
		if k.file.Rewritten && !k.file.Dated() {
			rewritten[path.Dir(bare(k.file.Name))] = true
		}
	}
	all := timespan.Periods(entries, func(k linkedFile) (string, timespan.Span) {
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
	spans := make([]timespan.Span, len(all))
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
	groups = make([][]linkedFile, len(all))
	for p, period := range all {
		groups[root(p)] = append(groups[root(p)], period...)
	}
	return groups
}
