package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sort"
	"strings"

	"github.com/fathom-train/fathom/ps/bucket"
)

// The logs and marks of writers are hidden, and may lie above the place that was named. So they are listed and read apart.

// list returns the files in a folder and in its subfolders, with the hidden ones. The path is no pattern.
func (w *walk) list(folder string) (found []match, err error) {
	at := w.location(folder)
	if errors.Is(w.allowlist.Check(at, false), bucket.ErrOutside) {
		return nil, nil
	}
	if at.Scheme == "file" {
		return once(w.Files, at, func() ([]match, error) { return w.listLocal(at) })
	}
	objects, err := w.objectsBelow(folder)
	for _, o := range objects {
		if !o.Folder {
			found = append(found, match{objectFile(at, o), relative(folder, o.Key)})
		}
	}
	return found, err
}

// once lists a folder once for the set.
func once[T any](f *Files, at bucket.Location, list func() ([]T, error)) ([]T, error) {
	if known, ok := f.listings.Load(at.String()); ok {
		return known.([]T), nil
	}
	found, err := list()
	if err == nil {
		f.listings.Store(at.String(), found)
	}
	return found, err
}

// objectsBelow returns those of a folder. One that may not be listed has none, because a role may have rights only for what was named.
func (w *walk) objectsBelow(folder string) ([]bucket.Object, error) {
	prefix := strings.TrimPrefix(folder+"/", "./")
	if w.objects != nil && strings.HasPrefix(prefix, w.prefix) {
		first := sort.Search(len(w.objects), func(i int) bool { return w.objects[i].Key >= prefix })
		rest := w.objects[first:]
		return rest[:sort.Search(len(rest), func(i int) bool { return !strings.HasPrefix(rest[i].Key, prefix) })], nil
	}
	return once(w.Files, w.location(folder), func() (objects []bucket.Object, err error) {
		store, err := bucket.Connect(w.ctx, w.at, w.log)
		if err != nil {
			return nil, &Fault{Msg: err.Error()}
		}
		for o, err := range store.List(w.ctx, prefix) {
			if errors.Is(err, fs.ErrPermission) {
				return nil, nil
			}
			if err != nil {
				return nil, faultOf(err)
			}
			objects = append(objects, o)
		}
		return objects, nil
	})
}

// listLocal goes one subfolder deep, as far as any log does.
func (w *walk) listLocal(folder bucket.Location) (found []match, err error) {
	if info, err := os.Stat(folder.Path); absent(err) || err == nil && !info.IsDir() {
		return nil, nil
	}
	for open := []string{""}; len(open) > 0; open = open[1:] {
		entries, err := os.ReadDir(filepath.Join(folder.Path, open[0]))
		if err != nil && !absent(err) {
			return nil, fmt.Errorf("read data: %w", err)
		}
		for _, e := range entries {
			inside := path.Join(open[0], e.Name())
			if e.IsDir() && open[0] == "" && !strings.HasPrefix(inside, ".") {
				open = append(open, inside)
			}
			file, err := w.stat(w.ctx, folder.Under(inside))
			if err != nil {
				return nil, err
			}
			if file != nil {
				found = append(found, match{*file, inside})
			}
		}
	}
	return found, nil
}

// stat returns the file at a location, or nil if there is none.
func (f *Files) stat(ctx context.Context, at bucket.Location) (*File, error) {
	allowlist := bucket.AllowlistOf(ctx)
	if err := allowlist.Check(at, false); err != nil {
		return nil, faultOf(err)
	}
	if at.Scheme == "file" {
		info, err := os.Stat(at.Path)
		if absent(err) || err == nil && !info.Mode().IsRegular() {
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read data: %w", err)
		}
		file := localFile(at, info)
		file.allowlist = allowlist
		return &file, nil
	}
	store, err := bucket.Connect(ctx, at, f.log)
	if err != nil {
		return nil, &Fault{Msg: err.Error()}
	}
	o, err := store.Stat(ctx, at.Path)
	if errors.Is(err, fs.ErrNotExist) || o.Folder {
		return nil, nil
	}
	if err != nil {
		return nil, faultOf(err)
	}
	file := objectFile(at, o)
	return &file, nil
}

// readRaw calls use with a file that list or stat has found.
func (f *Files) readRaw(ctx context.Context, file File, use func(io.ReaderAt, int64) error) error {
	file.Name = file.at.Name()
	content, err := f.raw(ctx, &file)
	if err != nil {
		return storageError{err}
	}
	in, err := content.Open()
	if err != nil {
		return storageError{err}
	}
	defer in.Close() // read only
	return use(storageReader{in}, in.Size())
}

// readAt is readRaw for a file that a log names.
func (f *Files) readAt(ctx context.Context, at bucket.Location, use func(io.ReaderAt, int64) error) error {
	file, err := f.stat(ctx, at)
	if err != nil {
		return storageError{err}
	}
	if file == nil {
		return missing(at.Name())
	}
	return f.readRaw(ctx, *file, use)
}

// missing is the name of a file that a log names, and that is not there.
type missing string

func (m missing) Error() string { return fmt.Sprintf("%q is missing", string(m)) }

// storageError is a failure to read, which is no fault of the table.
type storageError struct{ error }

func (s storageError) Unwrap() error { return s.error }

// storageReader marks the errors of a file as storageError.
type storageReader struct{ io.ReaderAt }

func (s storageReader) ReadAt(b []byte, at int64) (int, error) {
	n, err := s.ReaderAt.ReadAt(b, at)
	if err != nil && err != io.EOF {
		err = storageError{err}
	}
	return n, err
}

// blame returns the failure of the storage that an error has, or else a fault with a message in which %v stands for the error.
func blame(err error, file, message string) error {
	if stored := (storageError{}); errors.As(err, &stored) {
		return faultOf(stored.error)
	}
	return &Fault{file, fmt.Sprintf(message, err)}
}
