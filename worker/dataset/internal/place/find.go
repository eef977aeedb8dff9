package place

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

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
	// Table is the Delta Lake table that it is part of, or nil.
	Table *Table
	// Sides are those that the job reads.
	Sides []Side

	at bucket.Location
	// fence is the one within which it was found.
	fence *bucket.Fence
	// inTable is its path below the folder of its table.
	inTable string
}

// Remote reports whether the file is in an object store.
func (f *File) Remote() bool { return f.at.Bucket != "" }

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
// and so are those in the folder of a Delta Lake table that are not part of it.
func (f *Files) Find(ctx context.Context, root, name string, all bool) ([]File, error) {
	at, below, err := bucket.Locate(root, name)
	if err != nil {
		return nil, &Fault{Msg: err.Error()}
	}
	fence := bucket.FenceOf(ctx)
	if err := fence.Check(at, false); err != nil {
		return nil, faultOf(err)
	}
	var found []match
	if at.Scheme == "file" {
		found, err = findLocal(fence, at)
	} else {
		found, err = f.findObjects(ctx, at)
	}
	if err != nil {
		return nil, err
	}
	if found, err = f.applyTables(ctx, at, found); err != nil {
		return nil, err
	}
	files, left := keep(found, path.Clean(filepath.ToSlash(at.Path)), all)
	f.noteLeft(left)
	if len(files) == 0 && len(found) > 0 {
		return nil, None{&Fault{at.Name(), "has no data files" + there(left)}}
	}
	for i := range files {
		file := &files[i]
		file.Name = file.at.Name()
		file.fence = fence
		file.Partitions = partitions(strings.TrimPrefix(strings.TrimPrefix(filepath.ToSlash(file.at.Path), below), "/"))
		if file.Table != nil {
			file.Partitions = file.tablePartitions(file.Partitions)
		}
	}
	slices.SortFunc(files, compareFiles)
	return pinned(ctx, listed(ctx, files, root, name), root, name)
}

// match is a file that is or lies below what a name matches.
type match struct {
	File
	// inside are the last elements of its path, below a folder that was named.
	inside string
}

// keep sorts out what is no data.
func keep(found []match, pattern string, all bool) (files []File, left []match) {
	wanted := strings.Split(pattern, "/")
	for _, m := range found {
		p := filepath.ToSlash(m.at.Path)
		hidden := false
		for _, element := range strings.Split(m.inside, "/") {
			hidden = hidden || m.inside != "" && isHidden(element)
		}
		named := strings.Split(strings.TrimSuffix(strings.TrimSuffix(p, m.inside), "/"), "/")
		for i, element := range named {
			asked := i < len(wanted) && wanted[i] != "" && element != "" && wanted[i][0] == element[0]
			hidden = hidden || !all && isHidden(element) && !asked
		}
		m.Named = m.inside == "" && p == pattern
		// Writers leave empty files for parts without rows.
		if hidden || m.Size == 0 && !m.Named {
			left = append(left, m)
			continue
		}
		files = append(files, m.File)
	}
	return withoutSides(files), left
}

// isHidden reports whether Hadoop and its kin pass over a file or folder.
func isHidden(name string) bool {
	return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") && !strings.Contains(name, "=") ||
		strings.HasSuffix(name, ".crc") || strings.HasSuffix(name, "._COPYING_")
}

// marks begin the names of files that writers leave beside the data.
var marks = []string{".", "_SUCCESS", "_committed_", "_started_", "_metadata", "_common_metadata", "_temporary", "_delta_log"}

// noteLeft remembers the files that are hidden, have something in them, and are none of
// those that writers leave: somebody may miss them.
func (f *Files) noteLeft(left []match) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range left {
		usual := m.Size == 0 || strings.HasSuffix(m.at.Path, ".crc")
		for _, element := range strings.Split(filepath.ToSlash(m.at.Path), "/") {
			usual = usual || slices.ContainsFunc(marks, func(mark string) bool { return strings.HasPrefix(element, mark) })
		}
		if name := m.at.Name(); !usual && !slices.Contains(f.left, name) {
			f.left = append(f.left, name)
		}
	}
}

// Left returns the hidden files that were left out and may be data.
func (f *Files) Left() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Sorted(slices.Values(f.left))
}

// there lists what a folder has, for messages.
func there(left []match) string {
	const most = 5
	var names []string
	for _, m := range left {
		names = append(names, path.Base(filepath.ToSlash(m.at.Path)))
	}
	more := ""
	if len(names) > most {
		names, more = names[:most], ", ..."
	}
	return fmt.Sprintf(" (there are only hidden or empty ones: %s%s)", strings.Join(names, ", "), more)
}

// findLocal returns the files of this machine that a path stands for.
func findLocal(fence *bucket.Fence, at bucket.Location) (found []match, err error) {
	paths := []string{at.Path}
	_, absent := os.Lstat(at.Path)
	if absent != nil {
		if paths, err = filepath.Glob(at.Path); err != nil {
			return nil, ErrPattern
		}
	}
	for _, p := range paths {
		if errors.Is(fence.Check(bucket.Location{Scheme: "file", Path: p}, false), bucket.ErrOutside) { // even its name may be secret
			return nil, &Fault{at.Path, "matches a file that " + bucket.ErrOutside.Error()}
		}
		if found, err = addLocal(fence, found, p, "", 0); err != nil {
			return nil, err
		}
	}
	if absent == nil && len(found) == 0 {
		return nil, None{&Fault{at.Path, "is an empty folder"}}
	}
	return found, nil
}

// depthMax ends the search in folders that contain themselves by a link.
const depthMax = 32

// addLocal appends a file, or those of a folder. inside is its path below the folder that
// was named.
func addLocal(fence *bucket.Fence, found []match, p, inside string, depth int) ([]match, error) {
	at := bucket.Location{Scheme: "file", Path: p}
	if err := fence.Check(at, false); err != nil {
		return nil, faultOf(err)
	}
	info, err := os.Stat(p)
	if err != nil {
		if inside != "" && errors.Is(err, fs.ErrNotExist) {
			return found, nil // a link to nothing, or deleted meanwhile
		}
		return nil, fmt.Errorf("read data: %w", err)
	}
	if info.Mode().IsRegular() {
		m := match{inside: inside, File: File{Size: info.Size(), Version: versionOf(info), at: at, fence: fence}}
		if inside != "" {
			m.Folder = strings.TrimSuffix(strings.TrimSuffix(p, filepath.FromSlash(inside)), string(filepath.Separator))
		}
		return append(found, m), nil
	}
	if !info.IsDir() {
		if inside != "" {
			return found, nil
		}
		return nil, &Fault{p, "is not a regular file"}
	}
	if depth > depthMax {
		return nil, &Fault{p, fmt.Sprintf("is more than %d folders deep", depthMax)}
	}
	entries, err := os.ReadDir(p)
	if err != nil {
		return nil, fmt.Errorf("read data: %w", err)
	}
	for _, e := range entries {
		if found, err = addLocal(fence, found, filepath.Join(p, e.Name()), path.Join(inside, e.Name()), depth+1); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// findObjects returns the objects that a location stands for. A store has no folders:
// they are what names have in common before a slash.
func (f *Files) findObjects(ctx context.Context, at bucket.Location) (found []match, err error) {
	store, err := bucket.Connect(ctx, at, f.log)
	if err != nil {
		return nil, &Fault{Msg: err.Error()}
	}
	at.Path = strings.Trim(at.Path, "/")
	glob := strings.IndexAny(at.Path, `*?[\`)
	// An empty object may stand for a folder of its name, so it counts only if nothing lies below it.
	// Likewise a refusal: a role may have rights below a folder, and none for the folder's own name.
	var empty []match
	var refused error
	if glob < 0 && at.Path != "" {
		switch o, err := store.Stat(ctx, at.Path); {
		case errors.Is(err, fs.ErrNotExist), o.Folder:
		case errors.Is(err, fs.ErrPermission):
			refused = err
		case err != nil:
			return nil, faultOf(err)
		default:
			if empty = []match{{File: File{Size: o.Size, Version: o.Version, at: at}}}; o.Size > 0 {
				return empty, nil
			}
		}
	}
	prefix := at.Path + "/"
	if glob >= 0 {
		prefix = at.Path[:glob]
	} else if at.Path == "" {
		prefix = ""
	}
	for o, err := range store.List(ctx, prefix) {
		if refused != nil && errors.Is(err, fs.ErrPermission) {
			return nil, &Fault{Msg: fmt.Sprintf("%v; it may not be read as a single file either", err)}
		}
		if err != nil {
			return nil, faultOf(err)
		}
		ok, inside, err := matches(at.Path, o.Key)
		if err != nil {
			return nil, ErrPattern
		}
		if !ok || o.Folder {
			continue
		}
		m := match{inside: inside, File: File{Size: o.Size, Version: o.Version, at: at}}
		m.at.Path = o.Key
		if inside != "" {
			m.Folder = at.Name()
		}
		found = append(found, m)
	}
	if len(found) == 0 {
		return empty, faultOf(refused)
	}
	return found, nil
}

// matches reports whether a key or a folder above it matches the pattern, element by
// element, and what follows below the folder.
func matches(pattern, key string) (ok bool, inside string, err error) {
	if pattern == "" || pattern == key {
		return true, map[bool]string{true: key}[pattern == ""], nil
	}
	n := strings.Count(pattern, "/") + 1
	elements := strings.Split(key, "/")
	if len(elements) < n {
		return false, "", nil
	}
	ok, err = path.Match(pattern, strings.Join(elements[:n], "/"))
	return ok, strings.Join(elements[n:], "/"), err
}

// faultOf makes a Fault of a store's error that whoever named the data can mend.
func faultOf(err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, bucket.ErrNoBucket) || errors.Is(err, bucket.ErrOutside) {
		return &Fault{Msg: err.Error()}
	}
	return err
}
