package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/ps/filelock"
)

// On NFS, the lock of a directory holds on one machine only, and that of a file needs the file to be open for writing. So a store
// has empty files that exist only to be locked. Listings leave them out.
const lockPrefix = ".lock"

const (
	lockPatience = time.Minute
	lockPause    = 10 * time.Millisecond
)

// tryLock is replaced by tests of other file systems.
var tryLock = filelock.TryLock

// warnedOfLocks says that the process has warned of a volume without locks.
var warnedOfLocks sync.Once

// lock waits until nobody else changes a file: only that one if apart is set, and otherwise any that shares the directory's lock.
// unlock may be called several times.
func (d directory) lock(ctx context.Context, name string, apart bool) (unlock func(), err error) {
	if _, err := d.writable(ctx, name); err != nil {
		return nil, err
	}
	if err := makeDirs(string(d)); err != nil {
		return nil, err
	}
	path := filepath.Join(string(d), lockPrefix)
	if apart {
		path += "-" + filepath.Base(name)
	}
	f, err := openLock(path)
	if err != nil {
		return nil, err
	}
	unlock = sync.OnceFunc(func() { f.Close() }) // nothing was written
	if err := await(ctx, f); errors.As(err, new(errNoLocks)) {
		warnedOfLocks.Do(func() {
			slog.Warn("the volume has no locks, so only one process at a time may publish to it, label or roll back", "store", string(d), "error", err)
		})
	} else if err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// openLock opens a lock's file for writing. Everybody may, because several users share a store and the file stays empty.
func openLock(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o666)
	if err == nil {
		f.Chmod(0o666) // if the volume has no modes, others open it as below
		return f, nil
	}
	if errors.Is(err, fs.ErrExist) {
		if f, err = os.OpenFile(path, os.O_RDWR|syscall.O_NOFOLLOW, 0); errors.Is(err, fs.ErrPermission) {
			f, err = os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW, 0) // which is enough on a local disk
		}
	}
	if err != nil {
		return nil, fmt.Errorf("lock the store: %w", err)
	}
	return f, nil
}

// errNoLocks is the error of a file system that cannot lock a file.
type errNoLocks struct{ error }

// await waits for the lock of an open file.
func await(ctx context.Context, f *os.File) error {
	ctx, cancel := context.WithTimeout(ctx, lockPatience)
	defer cancel()
	for {
		switch err := tryLock(f); {
		case err == nil:
			return nil
		case errors.Is(err, syscall.ENOLCK), errors.Is(err, syscall.EBADF), errors.Is(err, syscall.EINVAL), errors.Is(err, errors.ErrUnsupported):
			return errNoLocks{err}
		case !errors.Is(err, filelock.ErrLocked):
			return err
		}
		if !ctxtime.Sleep(ctx, lockPause) {
			return fmt.Errorf("another process keeps %s locked: %w", f.Name(), ctx.Err())
		}
	}
}
