package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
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
	b, err := Open(ctx, location)
	if err != nil {
		return err
	}
	defer b.Close() // it holds nothing
	o, remote := b.(object)
	if !remote {
		dir, err := lock(ctx, string(b.(directory)))
		if err != nil {
			return err
		}
		unlock := sync.OnceFunc(func() { dir.Close() }) // it was only read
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

// lock opens a directory and waits for its lock. On a volume without locks it only opens it.
func lock(ctx context.Context, path string) (*os.File, error) {
	if err := makeDirs(path); err != nil {
		return nil, err
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for errors.Is(syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
		select {
		case <-ctx.Done():
			return nil, errors.Join(fmt.Errorf("another process keeps %s locked: %w", path, ctx.Err()), dir.Close())
		case <-time.After(10 * time.Millisecond):
		}
	}
	return dir, nil
}
