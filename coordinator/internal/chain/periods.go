package chain

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/coordinator/job"
)

const (
	daySeconds = 24 * 60 * 60
	// lateSeconds is how far records may lie before the newest ones and still give an update. That covers a Friday's file that is
	// repaired on Monday. Older ones would set the level of today's predictions to that of their day.
	lateSeconds = 3 * daySeconds
	// jumpSeconds is the pause after which the times of a period are trusted only once a later one follows it.
	jumpSeconds = 30 * daySeconds
)

func periods(files []File) [][]File {
	return job.Periods(files, func(f File) (string, job.Span) { return f.Name, f.Span })
}

// Periods groups the files of a table's link. Each file of any other link stands by itself.
func (l *Link) Periods() [][]File {
	if l.Table {
		return periods(l.Files)
	}
	return slices.Collect(slices.Chunk(l.Files, 1))
}

func spanOf(files []File) (all job.Span) {
	for _, f := range files {
		all = all.With(f.Span)
	}
	return all
}

func byName(files []File) map[string]File {
	all := make(map[string]File, len(files))
	for _, f := range files {
		all[bare(f.Name)] = f
	}
	return all
}

func namesOf(files []File) (names []string) {
	for _, f := range files {
		names = append(names, f.Name)
	}
	return names
}

// learned returns the files with names that the newest model stands for, in the order of their links. Earlier releases have
// stored no times, so theirs come from the names.
func (c Chain) learned() (all []place) {
	for i := range c {
		for _, f := range c[i].Files {
			if c[i].State != Trained || isServed(f) {
				continue
			}
			if !c[i].Table && !f.Dated() {
				f.Span = spanInName(f.Name)
			}
			all = append(all, place{&c[i], f})
		}
	}
	return all
}

func spanInName(name string) job.Span { return cmp.Or(job.FolderSpan(name), job.NameSpan(name)) }

// newestOf returns the time of the newest records, or 0. One period with a wrong clock must not make all later ones old.
func newestOf(learned []place) (newest int64) {
	var doubted int64
	for len(learned) > 0 {
		var files []File
		for link := learned[0].link; len(learned) > 0 && learned[0].link == link; learned = learned[1:] {
			files = append(files, learned[0].file)
		}
		for _, p := range periods(files) {
			span := spanOf(p)
			if newest > 0 && span.Oldest > newest+jumpSeconds && (doubted == 0 || span.Newest <= doubted) {
				doubted = span.Newest
			} else if span.Newest > newest {
				newest, doubted = span.Newest, 0
			}
		}
	}
	return newest
}

// beyond reports whether a file has records that are newer than some time. Times are those of a sample, so a little is not enough.
func beyond(f File, newest int64) bool {
	return newest > 0 && f.Newest > newest+min(f.Seconds()/24, daySeconds/2)
}

// old reports whether a file's records are too far before some time for an update.
func old(f File, newest int64) bool {
	return f.Dated() && f.Newest < newest-max(lateSeconds, f.Seconds()/16)
}

// Dated gives the files that a link has as they are the times that it knows, and returns the places of all others.
func (c Chain) Dated(files []File) (unknown []int) {
	for i, k := range c.places(files) {
		switch {
		case k.link == nil || !same(k.file, files[i]):
			unknown = append(unknown, i)
		case k.file.Dated() || k.link.Table:
			files[i].Span = k.file.Span
		default:
			files[i].Span = spanInName(k.file.Name)
		}
	}
	return unknown
}

// Among returns those of some files whose names are among others.
func Among(files, others []File) []File {
	there := byName(others)
	return slices.DeleteFunc(slices.Clone(files), func(f File) bool { return there[bare(f.Name)].Name == "" })
}
