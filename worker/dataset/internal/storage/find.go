package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/ps/bucket"
)

// ErrPattern says that a glob cannot be read.
var ErrPattern = path.ErrBadPattern

// File is a file as it was when it was found.
type File struct {
	// Name is where it lies, for messages, without the settings of a store.
	Name string
	// Size is that of the file as it lies there, Version tells its states apart.
	Size    int64
	Version string
	// Partitions are the columns that its folders stand for, as Hive and Spark write
	// them: day=2026-12-20/hour=07.
	Partitions []Partition
	// Folder is the folder it was found in, when that and not the file was named.
	Folder string
	// Named says that the file itself was named, without a glob.
	Named bool
	// Table is the Delta Lake or Iceberg table that it is part of, or nil.
	Table *Table
	// Sides are those that the job reads.
	Sides []Side
	// Writer is the job that may have written it and has not committed, or nil.
	Writer *Writer

	// at is where it lies. shownAt is its name within an Iceberg table, and otherwise zero.
	at, shownAt bucket.Location
	modified    time.Time
	// committed says that a log lists it. immutable says that it is never written again, so only its size is known.
	committed, immutable bool
	// allowlist is the one within which it was found.
	allowlist *bucket.Allowlist
	// inTable is its path below the folder of its table.
	inTable string
}

// shown returns the location by which people and jobs name the file.
func (f *File) shown() bucket.Location { return cmp.Or(f.shownAt, f.at) }

// slashed returns the path of a file with slashes.
func (f *File) slashed() string { return filepath.ToSlash(f.at.Path) }

// Remote reports whether the file is in an object store.
func (f *File) Remote() bool { return f.at.Bucket != "" }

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

// Partition is a column with one value for the whole file.
type Partition struct {
	Column, Value string
	Missing       bool
}

// hiveMissing is how Hive writes that the value of a partition is missing.
const hiveMissing = "__HIVE_DEFAULT_PARTITION__"

// partitions reads the folders of a slashed path.
func partitions(p string) (all []Partition) {
	folders := strings.Split(path.Dir(p), "/")
	for _, folder := range folders {
		column, value, ok := strings.Cut(folder, "=")
		if !ok || column == "" {
			continue
		}
		one := Partition{Column: unescape(column), Value: unescape(value), Missing: value == hiveMissing}
		all = slices.DeleteFunc(all, func(p Partition) bool { return p.Column == one.Column })
		all = append(all, one)
	}
	return all
}

// unescape undoes %3A and the like; what is no escape stays.
func unescape(s string) string {
	if plain, err := url.PathUnescape(s); err == nil {
		return plain
	}
	return s
}

// Find returns the files that a name stands for, in the order of their names. A name is
// a path or a URL, relative to root, with globs; a folder stands for the data files in
// it. Files that others hide are left out, unless the name asks for them or all is set,
// and so are those that the marks of their writer do not count. A name may end with the
// version of its table.
func (f *Files) Find(ctx context.Context, root, name string, all bool) ([]File, error) {
	r := &request{root: root}
	r.name, r.version = bucket.CutVersion(name)
	files, err := f.find(ctx, r, all)
	if err == nil {
		files, err = pinned(ctx, listed(ctx, files, root, name), root, name)
	}
	// A table that has only grown still has all that the job began with.
	if r.expired != nil && (errors.As(err, new(*Fault)) || err == nil && !unchanged(ctx, name)) {
		return nil, *r.expired
	}
	return files, err
}

// find is Find without regard to the files that a job began with.
func (f *Files) find(ctx context.Context, r *request, all bool) ([]File, error) {
	at, below, err := bucket.Locate(r.root, r.name)
	if err != nil {
		return nil, &Fault{Msg: err.Error()}
	}
	if err := bucket.AllowlistOf(ctx).Check(at, false); err != nil {
		return nil, faultOf(err)
	}
	var files []File
	if table, pattern, ok := icebergName(at); ok {
		files, err = f.findIceberg(ctx, r, table, pattern)
	} else {
		files, err = f.findWritten(ctx, r, at, all)
	}
	if err != nil {
		return nil, err
	}
	for i := range files {
		file := &files[i]
		file.Name = file.shown().Name()
		if !file.immutable {
			file.Partitions = partitions(strings.TrimPrefix(strings.TrimPrefix(file.slashed(), below), "/"))
		}
		if file.Table != nil {
			file.Partitions = file.tablePartitions(file.Partitions)
		} else if r.version != "" {
			return nil, &Fault{file.Name, fmt.Sprintf("is no part of a version %q of a Delta Lake or Iceberg table: name such a table, or leave out the version", r.version)}
		}
	}
	slices.SortFunc(files, compareFiles)
	return files, nil
}

// findWritten returns the files of folders and Delta Lake tables that a location stands for.
func (f *Files) findWritten(ctx context.Context, r *request, at bucket.Location, all bool) (files []File, err error) {
	w, err := f.walk(ctx, r, at, all)
	if len(w.found) == 0 && (err == nil || isNone(err)) {
		err = cmp.Or(w.checkPinnedTables(), err)
	}
	if err == nil {
		err = w.followMarks()
	}
	if err != nil {
		return nil, err
	}
	for _, m := range w.found {
		files = append(files, m.File)
	}
	switch {
	case len(files) > 0:
	case w.uncommitted > 0:
		return nil, None{&Fault{at.Name(), "has only files that their writer has not committed: wait for it, or write them again"}}
	case len(w.skipped) > 0:
		return nil, None{&Fault{at.Name(), "has no data files" + there(w.skipped)}}
	}
	return withoutSides(files), nil
}

// noteLeft remembers something hidden that may be data.
func (f *Files) noteLeft(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.left[name] = true
}

// Left returns the hidden files and folders that were left out and may be data.
func (f *Files) Left() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Sorted(maps.Keys(f.left))
}

func (f *Files) noteDoubt(doubt Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.doubts[doubt] = true
}

// Doubts says why the files that were found may not be those of their table.
func (f *Files) Doubts() []Fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.SortedFunc(maps.Keys(f.doubts), func(a, b Fault) int { return strings.Compare(a.Error(), b.Error()) })
}

// there lists what a folder has, for messages.
func there(names []string) string {
	const most = 5
	more := ""
	if len(names) > most {
		names, more = names[:most], ", ..."
	}
	return fmt.Sprintf(" (there are only hidden or empty ones: %s%s)", strings.Join(names, ", "), more)
}

// faultOf makes a Fault of a store's error that whoever named the data can mend.
func faultOf(err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, bucket.ErrNoBucket) || errors.Is(err, bucket.ErrOutside) {
		return &Fault{Msg: err.Error()}
	}
	return err
}
