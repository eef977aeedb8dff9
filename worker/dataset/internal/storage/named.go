package storage

import (
	"path/filepath"
	"strings"

	"github.com/fathom-train/fathom/ps/bucket"
)

// AppearsWhole reports whether the file lies in a store or a table that shows no file before it is complete.
func (f *File) AppearsWhole() bool {
	return f.Table != nil || f.committed || f.at.Scheme != "file" && !f.at.Grows()
}

// NameIn is a name with which Find returns this file alone. It is relative to the root if that is the
// name that found it, because folders below the root may stand for columns.
func (f *File) NameIn(root, foundBy string) string {
	_, version := bucket.CutVersion(foundBy)
	return bucket.WithVersion(nameIn(f.shown(), root, foundBy), version)
}

// nameIn is NameIn for any location, without a version.
func nameIn(at bucket.Location, root, foundBy string) string {
	base, err := bucket.Parse(root)
	if err != nil || bucket.IsURL(foundBy) || filepath.IsAbs(foundBy) {
		return at.String()
	}
	if base.Scheme == "file" {
		if name, err := filepath.Rel(base.Path, at.Path); err == nil { // it may lie beside the root
			return name
		}
	}
	return strings.TrimLeft(strings.TrimPrefix(at.Path, strings.TrimRight(base.Path, "/")), "/")
}
