package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/fathom-train/fathom/ps/bucket"
)

// walk is one search for the files that a name stands for. It expands the name element by element, enters no hidden folder, and
// returns every error but that something does not exist. marks.go then decides which of the files count.
type walk struct {
	*Files
	ctx       context.Context
	request   *request
	allowlist *bucket.Allowlist
	at        bucket.Location
	// pattern has the elements of the name. With all, its wildcards match hidden names too.
	pattern []string
	all     bool

	found []match
	// hidden has the slashed paths of the hidden files and folders that it has passed, and whether each is in a named folder.
	hidden map[string]bool
	// skipped are the last names of what the pattern matches, but is hidden or empty.
	skipped []string
	// uncommitted counts the files that the marks have left out. streams has the committed files of Spark streams, by folder.
	uncommitted int
	streams     map[string]map[string]bool
	// objects are all that a store has with some prefix, in order. They spare further requests.
	objects []bucket.Object
	prefix  string
}

// match is a file that is or lies below what a name matches.
type match struct {
	File
	// inside are the last elements of its path, below a folder that was named.
	inside string
}

// walk finds the files at a location.
func (f *Files) walk(ctx context.Context, r *request, at bucket.Location, all bool) (*walk, error) {
	w := &walk{Files: f, ctx: ctx, request: r, allowlist: bucket.AllowlistOf(ctx), at: at, all: all, hidden: map[string]bool{}}
	w.streams = map[string]map[string]bool{}
	if at.Scheme == "file" {
		return w, w.overDisk()
	}
	return w, w.overStore()
}

// isHidden reports whether Hadoop and its kin pass over a file or folder.
func isHidden(name string) bool {
	return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") && !strings.Contains(name, "=") ||
		strings.HasSuffix(name, ".crc") || strings.HasSuffix(name, "._COPYING_")
}

// writersOwn matches the hidden names that nobody will miss among the data.
var writersOwn = regexp.MustCompile(`^(\.|_(SUCCESS|committed_|started_|(common_|spark_)?metadata|temporary|delta_log|change_data))|\.crc$`)

const wildcards = `*?[\`

// matches reports whether the element of a pattern at some depth matches a name. Below the pattern, all names do.
func matches(pattern []string, depth int, name string) bool {
	if depth >= len(pattern) || pattern[depth] == name {
		return true
	}
	ok, _ := path.Match(pattern[depth], name) // a bad pattern matches nothing, and is reported apart
	return ok
}

// covers reports whether a slashed path matches a pattern, or lies in a folder that does.
func covers(pattern []string, p string) bool {
	elements := strings.Split(p, "/")
	for depth, element := range elements {
		if !matches(pattern, depth, element) {
			return false
		}
	}
	return len(elements) >= len(pattern)
}

// enters reports whether the walk takes the file or folder at a slashed path, whose last element is at some depth.
func (w *walk) enters(p string, depth int, empty bool) bool {
	name := path.Base(p)
	matched := matches(w.pattern, depth, name)
	inside := depth >= len(w.pattern)
	if !isHidden(name) || matched && !inside && (w.all || w.pattern[depth][0] == name[0]) {
		return matched
	}
	if _, seen := w.hidden[p]; matched && !seen {
		w.skipped = append(w.skipped, name)
	}
	w.hidden[p] = inside
	if matched && !empty && !writersOwn.MatchString(name) {
		w.noteLeft(w.location(p).Name())
	}
	return false
}

// location returns that of a slashed path in the walk's store.
func (w *walk) location(p string) bucket.Location {
	at := w.at
	at.Path = p
	if at.Scheme == "file" {
		at.Path = filepath.FromSlash(p)
	}
	return at
}

// add takes a file. Writers leave empty ones for parts without rows.
func (w *walk) add(f File, inside string) {
	f.allowlist = w.allowlist
	f.Named = inside == "" && f.slashed() == strings.Join(w.pattern, "/")
	if f.Size == 0 && !f.Named {
		w.skipped = append(w.skipped, path.Base(f.slashed()))
		return
	}
	w.found = append(w.found, match{f, inside})
}

func absent(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) }

// overDisk walks the folders of this machine.
func (w *walk) overDisk() error {
	name := path.Clean(filepath.ToSlash(w.at.Path))
	w.pattern = strings.Split(name, "/")
	if _, err := os.Lstat(w.at.Path); err != nil { // else it is no pattern, whatever characters it has
		if _, err := path.Match(name, ""); err != nil {
			return ErrPattern
		}
		if path.IsAbs(name) {
			return w.expand("/", 1)
		}
		return w.expand(".", 0)
	}
	if err := w.addLocal(name, ""); err != nil {
		return err
	}
	if len(w.found)+len(w.skipped) == 0 {
		return None{&Fault{w.at.Path, "is an empty folder"}}
	}
	return nil
}

// expand goes on from a path that matches the pattern up to some depth.
func (w *walk) expand(p string, depth int) error {
	for ; depth < len(w.pattern) && !strings.ContainsAny(w.pattern[depth], wildcards); depth++ {
		p = path.Join(p, w.pattern[depth])
	}
	if _, err := os.Lstat(p); absent(err) {
		return nil
	}
	if errors.Is(w.allowlist.Check(w.location(p), false), bucket.ErrOutside) { // even its name may be secret
		return &Fault{w.at.Path, "matches a file that " + bucket.ErrOutside.Error()}
	}
	if depth == len(w.pattern) {
		return w.addLocal(p, "")
	}
	if info, err := os.Stat(p); absent(err) || err == nil && !info.IsDir() {
		return nil
	}
	return w.readFolder(p, depth, func(child string) error { return w.expand(child, depth+1) })
}

// readFolder calls visit with each entry of a folder that the walk enters. Their names are at some depth.
func (w *walk) readFolder(p string, depth int, visit func(child string) error) error {
	entries, err := os.ReadDir(p)
	if err != nil && !absent(err) {
		return fmt.Errorf("read data: %w", err)
	}
	for _, e := range entries {
		empty := false
		if isHidden(e.Name()) && !e.IsDir() {
			info, err := e.Info()
			empty = err != nil || info.Size() == 0 // it has been deleted meanwhile
		}
		if child := path.Join(p, e.Name()); w.enters(child, depth, empty) {
			if err := visit(child); err != nil {
				return err
			}
		}
	}
	return nil
}

// depthMax ends the search in folders that contain themselves by a link.
const depthMax = 32

// addLocal adds a file, or those of a folder. inside is its path below the folder that was named.
func (w *walk) addLocal(p, inside string) error {
	at := w.location(p)
	if err := w.allowlist.Check(at, false); err != nil {
		return faultOf(err)
	}
	info, err := os.Stat(at.Path)
	switch {
	case err != nil && inside != "" && absent(err): // a link to nothing, or deleted meanwhile
	case err != nil:
		return fmt.Errorf("read data: %w", err)
	case info.Mode().IsRegular():
		f := localFile(at, info)
		if inside != "" {
			f.Folder = filepath.FromSlash(strings.TrimSuffix(strings.TrimSuffix(p, inside), "/"))
		}
		w.add(f, inside)
	case !info.IsDir() && inside == "":
		return &Fault{at.Path, "is not a regular file"}
	case !info.IsDir():
	case strings.Count(inside, "/") >= depthMax:
		return &Fault{at.Path, fmt.Sprintf("is more than %d folders deep", depthMax)}
	default:
		return w.readFolder(p, len(w.pattern), func(child string) error { return w.addLocal(child, path.Join(inside, path.Base(child))) })
	}
	return nil
}

func localFile(at bucket.Location, info fs.FileInfo) File {
	return File{Size: info.Size(), Version: versionOf(info), modified: info.ModTime(), at: at}
}

func objectFile(at bucket.Location, o bucket.Object) File {
	at.Path = o.Key
	return File{Size: o.Size, Version: o.Version, modified: o.Modified, at: at}
}

// overStore walks the objects of a store, which has no folders: they are what names have in common before a slash.
func (w *walk) overStore() error {
	store, err := bucket.Connect(w.ctx, w.at, w.log)
	if err != nil {
		return &Fault{Msg: err.Error()}
	}
	w.at.Path = strings.Trim(w.at.Path, "/")
	name := w.at.Path
	// An empty object may stand for a folder of its name, so it counts only if nothing lies below it.
	// Likewise a refusal: a role may have rights below a folder, and none for the folder's own name.
	var empty *bucket.Object
	var refused error
	if name != "" {
		w.pattern = strings.Split(name, "/")
		w.prefix = name + "/"
	}
	if wildcard := strings.IndexAny(name, wildcards); wildcard >= 0 {
		w.prefix = name[:wildcard]
	} else if name != "" {
		switch o, err := store.Stat(w.ctx, name); {
		case errors.Is(err, fs.ErrNotExist), o.Folder:
		case errors.Is(err, fs.ErrPermission):
			refused = err
		case err != nil:
			return faultOf(err)
		case o.Size > 0:
			w.add(objectFile(w.at, o), "")
			return nil
		default:
			empty = &o
		}
	}
	for o, err := range store.List(w.ctx, w.prefix) {
		if refused != nil && errors.Is(err, fs.ErrPermission) {
			return &Fault{Msg: fmt.Sprintf("%v; it may not be read as a single file either", err)}
		}
		if err != nil {
			return faultOf(err)
		}
		w.objects = append(w.objects, o)
		w.addObject(o)
	}
	slices.SortFunc(w.objects, func(a, b bucket.Object) int { return strings.Compare(a.Key, b.Key) })
	if len(w.found)+len(w.skipped) > 0 {
		return nil
	}
	if _, err := path.Match(name, ""); err != nil {
		return ErrPattern
	}
	if empty != nil {
		w.add(objectFile(w.at, *empty), "")
	}
	return faultOf(refused)
}

// addObject adds an object if the walk enters all its folders.
func (w *walk) addObject(o bucket.Object) {
	elements := strings.Split(o.Key, "/")
	end := -1
	for depth, name := range elements {
		end += 1 + len(name)
		if name != "" && !w.enters(o.Key[:end], depth, o.Size == 0) {
			return
		}
	}
	if o.Folder || len(elements) < len(w.pattern) {
		return
	}
	f := objectFile(w.at, o)
	inside := strings.Join(elements[len(w.pattern):], "/")
	if inside != "" {
		f.Folder = w.at.Name()
	}
	w.add(f, inside)
}
