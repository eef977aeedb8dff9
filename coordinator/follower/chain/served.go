package chain

import (
	"path"
	"slices"

	"github.com/fathom-train/fathom/proto/job"
)

// The files of servers are small and many, and hold events that were acknowledged. So they are merged, and never given up.

func isServed(f File) bool {
	_, served := job.ParseServed(f.Name)
	return served
}

// live reports whether servers have written all of a link's files.
func (l *Link) live() bool {
	return !slices.ContainsFunc(l.Files, func(f File) bool { return !isServed(f) })
}

// withQuiet orders the waiting files for a job. Quiet ones go only with others, so a rollback alone makes no new model.
func withQuiet(all []waiting) []waiting {
	var merged, quiet, others []waiting
	sources := map[*Link]bool{}
	for _, w := range all {
		switch {
		case !w.Quiet:
			others = append(others, w)
		case w.Merged > 0: // the next model is taken to have all of these
			merged = append(merged, w)
		case len(quiet) < FilesMax/2 && len(sources) < sourcesMax/2:
			quiet = append(quiet, w)
			sources[w.aside] = true
		}
	}
	if len(others) == 0 {
		return nil
	}
	all = slices.Concat(merged, quiet, others)
	for i := range len(merged) + len(quiet) {
		all[i].Overruled = others[0].Overruled
	}
	return all
}

// Trained returns the files of servers that the model of the next link will have, among those seen.
func (c Chain) Trained(seen []File, next *Link) (all []job.ServedFile) {
	for i, k := range c.Apply([]Link{*next}).locate(seen) {
		if file, served := job.ParseServed(seen[i].Name); served && k.link != nil && (k.trained() || k.link.Number == next.Number) {
			all = append(all, file)
		}
	}
	return all
}

// Merge is files of one day and one folder that are to become one. The models have them from the number Model on.
type Merge struct {
	Files []string
	Model uint64
}

const (
	// The files of the current day are merged once there are mergeLeast.
	mergeLeast = 100
	// A merge ends after mergeBytes, which bounds its memory.
	mergeBytes = 16 << 20
)

// Merges returns those that are due. The files of the newest keep models stay as they are, so that one can still be left out.
func (c Chain) Merges(seen []File, keep int) (all []Merge) {
	type group struct {
		folder string
		day    int64
	}
	var groups []group
	var today int64
	files := map[group][]File{}
	settled := c.settled(keep)
	for i, k := range c.locate(seen) {
		f := seen[i]
		served, ok := job.ParseServed(f.Name)
		if !ok || !k.trained() || served.Follower != "" && f.Merged == 0 { // two followers must not merge each other's files for ever
			continue
		}
		today = max(today, served.Day())
		if k.link.Number > settled || f.Merged > 0 && f.Size >= mergeBytes/2 {
			continue
		}
		g := group{path.Dir(bare(f.Name)), served.Day()}
		if files[g] == nil {
			groups = append(groups, g)
		}
		files[g] = append(files[g], f)
	}
	for _, g := range groups {
		rest := files[g]
		for len(rest) >= mergeLeast || g.day < today && (len(rest) > 1 || len(rest) == 1 && rest[0].Merged == 0) {
			m := Merge{Model: settled}
			for size := int64(0); len(rest) > 0 && size < mergeBytes && len(m.Files) < 2*FilesMax; rest = rest[1:] {
				m.Files = append(m.Files, rest[0].Name)
				m.Model = max(m.Model, rest[0].Merged)
				size += rest[0].Size
			}
			all = append(all, m)
		}
	}
	return all
}

// settled is the number of the oldest of the newest keep models, or 0 if there are fewer.
func (c Chain) settled(keep int) uint64 {
	for i := range slices.Backward(c) {
		if c[i].State != Trained {
			continue
		}
		keep--
		if keep == 0 {
			return c[i].Number
		}
	}
	return 0
}
