package chain

import (
	"cmp"
	"slices"

	"github.com/fathom-train/fathom/proto/job/timespan"
)

func periods(files []File) [][]File {
	return timespan.Periods(files, func(f File) (string, timespan.Span) { return f.Name, f.Span })
}

// Periods groups the files of a table's link. Each file of any other link stands by itself.
func (l *Link) Periods() [][]File {
	if l.Table {
		return periods(l.Files)
	}
	return slices.Collect(slices.Chunk(l.Files, 1))
}

func spanOf(files []File) (all timespan.Span) {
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

// Names returns the names of the files.
func Names(files []File) (names []string) {
	for _, f := range files {
		names = append(names, f.Name)
	}
	return names
}

// learned returns the files with names that the newest model stands for, in the order of their links. Earlier releases have
// stored no times, so theirs come from the names.
func (c Chain) learned() (all []linkedFile) {
	for i := range c {
		for _, f := range c[i].Files {
			if c[i].State != Trained || isServed(f) {
				continue
			}
			if !c[i].Table && !f.Dated() {
				f.Span = spanInName(f.Name)
			}
			all = append(all, linkedFile{&c[i], f})
		}
	}
	return all
}

func spanInName(name string) timespan.Span {
	return cmp.Or(timespan.FolderSpan(name), timespan.NameSpan(name))
}

func filesOf(linked []linkedFile) (files []File) {
	for _, k := range linked {
		files = append(files, k.file)
	}
	return files
}

// beyond reports whether a file has records that are newer than some time. Times are those of a sample, so a little is not enough.
func beyond(f File, newest int64) bool {
	return newest > 0 && f.Newest > newest+min(f.Seconds()/24, daySeconds/2)
}

// Dated gives the files that a link has as they are the times that it knows, and returns the indexes of all others.
func (c Chain) Dated(files []File) (unknown []int) {
	for i, k := range c.locate(files) {
		switch {
		case k.link == nil || !Same(k.file, files[i]):
			unknown = append(unknown, i)
		case k.file.Dated() || k.link.Table:
			files[i].Span = k.file.Span
		default:
			files[i].Span = spanInName(k.file.Name)
		}
	}
	return unknown
}

// among returns those of some files whose names are among others.
func among(files, others []File) []File {
	there := byName(others)
	return slices.DeleteFunc(slices.Clone(files), func(f File) bool { return there[bare(f.Name)].Name == "" })
}
