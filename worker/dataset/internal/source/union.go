package source

import (
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/parallel"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// FilesAtOnce is how many files are looked into at a time. Most of that time is spent waiting for a store.
const FilesAtOnce = 8

// UnionColumns is UsableColumns for several files: it returns the columns that any of them has, in the order in which they
// first occur. Files without a header have those of the first, because their numbers do not tell which column is new.
func UnionColumns(files []File, d job.Data) (names []string, left []Unusable, err error) {
	if len(files) == 1 || headless(d) {
		return UsableColumns(files[0], d)
	}
	if d.Format == job.FormatJSONL {
		names, err = unionMembers(files, d)
		return names, nil, err
	}
	type columns struct {
		usable, structs []string
		left            []Unusable
	}
	each, err := parallel.Map(len(files), FilesAtOnce, func(i int) (c columns, err error) {
		c.usable, c.left, err = UsableColumns(files[i], d)
		c.structs = structsAround(c.usable)
		return c, withFolderHint(files[i], d, err)
	})
	if err != nil {
		return nil, nil, err
	}
	for i, c := range each {
		if i == 0 || !slices.Equal(c.usable, each[i-1].usable) {
			names = addColumns(names, c.usable)
		}
		for _, u := range c.left {
			if !slices.ContainsFunc(left, func(known Unusable) bool { return known.Name == u.Name }) {
				left = append(left, u)
			}
		}
	}
	// A file that has only nulls in a column may give it no type, while it is unusable or a struct in others.
	untyped := map[string]bool{}
	for _, u := range left {
		untyped[u.Name] = true
	}
	for _, c := range each {
		for _, name := range c.structs {
			untyped[name] = true
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return untyped[name] }), left, nil
}

// structsAround returns the paths that lead to some of a file's usable columns, and are none themselves.
func structsAround(usable []string) (structs []string) {
	for _, name := range usable {
		if dot := strings.LastIndex(name, "."); dot > 0 && !slices.Contains(structs, name[:dot]) && !slices.Contains(usable, name[:dot]) {
			structs = append(structs, name[:dot])
		}
	}
	return structs
}

// addColumns appends those of more that no known name finds.
func addColumns(known, more []string) []string {
	before := known
	for _, name := range more {
		if !schema.HasColumn(before, name) {
			known = append(known, name)
		}
	}
	return known
}

// unionMembers lists the members of several files of JSON Lines as if they were one, so that all agree on what is a map.
func unionMembers(files []File, d job.Data) ([]string, error) {
	members := &member{}
	lines := min(linesListed, max(linesMatched, 10*linesListed/len(files)))
	var outer []string
	for _, f := range files {
		t, j := newJSONFile(f, members)
		if err := j.list(t, lines); err != nil {
			return nil, withFolderHint(f, d, err)
		}
		outer = addColumns(outer, withOuterColumns(f, nil))
	}
	return addColumns(members.paths(true), outer), nil
}
