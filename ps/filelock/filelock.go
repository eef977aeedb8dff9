// Package filelock takes advisory locks on files and directories with flock(2). A lock belongs to the open file, so it also
// excludes other users in the same process. The kernel releases it when the file is closed or the process ends.
package filelock

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// ErrLocked says that another open file holds a conflicting lock.
var ErrLocked = errors.New("another process holds the lock")

// TryLock takes the exclusive lock of f, or returns ErrLocked at once.
func TryLock(f *os.File) error { return flock(f, syscall.LOCK_EX|syscall.LOCK_NB) }

// TryRLock takes a shared lock of f, or returns ErrLocked at once.
func TryRLock(f *os.File) error { return flock(f, syscall.LOCK_SH|syscall.LOCK_NB) }

// RLock waits for a shared lock of f.
func RLock(f *os.File) error { return flock(f, syscall.LOCK_SH) }

// OpenFile is os.OpenFile followed by TryLock.
func OpenFile(path string, flag int, perm fs.FileMode) (*os.File, error) {
	f, err := os.OpenFile(path, flag, perm)
	if err != nil {
		return nil, err
	}
	if err := TryLock(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func flock(f *os.File, how int) error {
	for {
		switch err := syscall.Flock(int(f.Fd()), how); err {
		case nil:
			return nil
		case syscall.EINTR:
		case syscall.EWOULDBLOCK:
			return &fs.PathError{Op: "lock", Path: f.Name(), Err: ErrLocked}
		default:
			return &fs.PathError{Op: "lock", Path: f.Name(), Err: err}
		}
	}
}
