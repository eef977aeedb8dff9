package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/fathom-train/fathom/ps/bucket"
)

// updateAttempts bounds how often Update begins again because somebody else was faster.
const updateAttempts = 10

// Update changes a small file without undoing what another process does to it at the same time. change reads what it needs
// and may call write once. In an object store that write is conditional, and change is called again if the file was replaced
// meanwhile. A directory is locked instead, until the new file can be read: whoever acts on it need not wait for the disk.
func Update(ctx context.Context, location, name string, change func(write func(text []byte) error) error) error {
	return update(ctx, location, name, change, lock)
}

// UpdateApart is Update for a file whose changes are slow. Once the file exists, only it is locked, so that changes of other
// files need not wait. All writers of a file must use the same of the two functions.
func UpdateApart(ctx context.Context, location, name string, change func(write func(text []byte) error) error) error {
	return update(ctx, location, name, change, func(ctx context.Context, dir string) (*os.File, error) { return lockFile(ctx, dir, name) })
}

func update(ctx context.Context, location, name string, change func(func([]byte) error) error, lock func(context.Context, string) (*os.File, error)) error {
	b, err := Open(ctx, location)
	if err != nil {
		return err
	}
	defer b.Close() // it holds nothing
	o, remote := b.(object)
	if !remote {
		locked, err := lock(ctx, string(b.(directory)))
		if err != nil {
			return err
		}
		unlock := sync.OnceFunc(func() { locked.Close() }) // it was only read
		defer unlock()
		return change(func(text []byte) error {
			return b.(directory).create(ctx, name, func(w io.Writer) error { _, err := w.Write(text); return err }, unlock)
		})
	}
	for attempt := 1; ; attempt++ {
		was, err := o.store.Stat(ctx, o.prefix+name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) { // S3 may answer that for a missing file
			return err
		}
		err = change(func(text []byte) error { return o.store.Replace(ctx, o.prefix+name, was.Version, text) })
		if !errors.Is(err, bucket.ErrChanged) || attempt == updateAttempts {
			return err
		}
	}
}

// lock makes a directory and locks it.
func lock(ctx context.Context, path string) (*os.File, error) {
	if err := makeDirs(path); err != nil {
		return nil, err
	}
	return openLocked(ctx, path)
}

// lockFile locks a file, or its directory while it is missing.
func lockFile(ctx context.Context, dir, name string) (*os.File, error) {
	path := filepath.Join(dir, name)
	for ctx.Err() == nil { // each further turn follows another writer's success
		f, err := openLocked(ctx, path)
		if errors.Is(err, fs.ErrNotExist) {
			f, err = lock(ctx, dir)
		}
		if err != nil {
			return nil, err
		}
		held, err := f.Stat()
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		if now, err := os.Stat(path); err != nil && held.IsDir() || os.SameFile(held, now) {
			return f, nil
		}
		f.Close() // it was only read
	}
	return nil, ctx.Err()
}

// openLocked opens a file or a directory and waits for its lock. On a volume without locks it only opens it.
func openLocked(ctx context.Context, path string) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
		select {
		case <-ctx.Done():
			return nil, errors.Join(fmt.Errorf("another process keeps %s locked: %w", path, ctx.Err()), f.Close())
		case <-time.After(10 * time.Millisecond):
		}
	}
	return f, nil
}
