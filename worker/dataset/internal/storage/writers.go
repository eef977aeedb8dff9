package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fathom-train/fathom/ps/bucket"
)

// workingFolder is where a job of Spark, Hive or Hadoop keeps its unfinished files. It may move some of them into place long before
// it commits. It then deletes the folder, and writes successMark.
const (
	workingFolder = "_temporary"
	successMark   = "_SUCCESS"
)

// Writer is a job that has not committed its output. Nothing tells whether it still runs.
type Writer struct {
	// Folder is its working folder, and Changed when anything in there last did.
	Folder  File
	Changed time.Time
	// succeeded is when an earlier job committed to the same folder, or zero.
	succeeded time.Time
}

// Writers returns those that Find has met, by the names of their folders.
func (f *Files) Writers() (all []*Writer) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(f.writers)) {
		if f.writers[name] != nil {
			all = append(all, f.writers[name])
		}
	}
	return all
}

// writersAbove returns the jobs whose output may go to a folder.
func (w *walk) writersAbove(folder string) (all []*Writer, err error) {
	for _, output := range outputFolders(folder) {
		writer, err := w.writerIn(output)
		if err != nil {
			return nil, err
		}
		if writer != nil {
			all = append(all, writer)
		}
	}
	return all, nil
}

// attribute gives a file the liveliest of some jobs that may have written it.
func (w *walk) attribute(f *File, writers []*Writer) {
	for _, writer := range writers {
		if f.modified.After(writer.succeeded) && (f.Writer == nil || writer.Changed.After(f.Writer.Changed)) {
			f.Writer = writer
			w.noteDoubt(Fault{writer.Folder.Name, "a job has not committed the files beside this folder, so some may be missing: " +
				"wait until it has ended; if it has died, write them again, and delete this folder"})
		}
	}
}

// findIdleWriters looks for the jobs in folders without files. A job that overwrites begins by deleting the old ones.
func (w *walk) findIdleWriters() error {
	if len(w.found) == 1 && w.found[0].Named {
		return nil
	}
	for p := range w.hidden {
		if path.Base(p) == workingFolder {
			if _, err := w.writerIn(path.Dir(p)); err != nil {
				return err
			}
		}
	}
	fixed := w.pattern
	if i := slices.IndexFunc(fixed, func(element string) bool { return strings.ContainsAny(element, wildcards) }); i >= 0 {
		fixed = fixed[:i]
	}
	_, err := w.writersAbove(path.Clean(strings.Join(fixed, "/")))
	return err
}

// writerIn returns the job that writes to a folder, or nil. It looks once for the set.
func (w *walk) writerIn(output string) (*Writer, error) {
	at := w.location(path.Join(output, workingFolder))
	w.mu.Lock()
	writer, known := w.writers[at.Name()]
	w.mu.Unlock()
	if known || errors.Is(w.allowlist.Check(at, false), bucket.ErrOutside) {
		return writer, nil
	}
	changed, err := w.lastChange(at)
	if err != nil {
		return nil, err
	}
	if !changed.IsZero() {
		writer = &Writer{Folder: File{Name: at.Name(), at: at}, Changed: changed}
		success, err := w.stat(w.ctx, w.location(path.Join(output, successMark)))
		if err != nil {
			return nil, err
		}
		if success != nil {
			writer.succeeded = success.modified
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writers[at.Name()] = writer
	return writer, nil
}

// lastChange returns when anything in a folder has last changed, or zero if there is no such folder.
func (w *walk) lastChange(at bucket.Location) (last time.Time, err error) {
	note := func(changed time.Time) {
		if changed.After(last) {
			last = changed
		}
	}
	if at.Scheme != "file" {
		objects, err := w.objectsBelow(at.Path)
		for _, o := range objects {
			note(o.Modified)
		}
		return last, err
	}
	if info, err := os.Lstat(at.Path); err == nil && !info.IsDir() {
		return last, nil
	}
	err = filepath.WalkDir(at.Path, func(_ string, e fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = e.Info()
		}
		switch {
		case err == nil:
			note(info.ModTime())
		case !absent(err) && !errors.Is(err, fs.ErrPermission): // the job moves its files, and may close its folders to others
			return fmt.Errorf("read data: %w", err)
		}
		return nil
	})
	return last, err
}
