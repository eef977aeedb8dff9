// Package durable gives finished files and directories their names, so that a power cut leaves them whole or absent.
package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Tests replace these calls to record their order.
var (
	Fsync  = (*os.File).Sync
	Rename = os.Rename
)

// Publish syncs and closes a finished file or directory, and then moves it to a path. If around is not nil, it is given the
// renaming to perform, so that a caller can act just before the path appears, and just after.
func Publish(f *os.File, path string, around func(rename func() error) error) error {
	if err := errors.Join(Sync(f), f.Close()); err != nil {
		return err
	}
	return Move(f.Name(), path, around)
}

// Move is the second half of Publish. It is enough for a symbolic link, which has no content to sync.
func Move(from, path string, around func(rename func() error) error) (err error) {
	move := func() error { return Rename(from, path) }
	if around == nil {
		err = move()
	} else {
		err = around(move)
	}
	if err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

// Sync writes a file, or the entries of a directory, to the disk.
func Sync(f *os.File) error {
	err := Fsync(f)
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		// Network and FUSE volumes may have no way to sync a directory.
		if info, statErr := f.Stat(); statErr == nil && info.IsDir() {
			return nil
		}
	}
	return err
}

// MakeDirs makes a directory durably, with those above it.
func MakeDirs(dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	above := filepath.Dir(dir)
	if above != dir {
		if err := MakeDirs(above); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDir(above)
}

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if errors.Is(err, fs.ErrPermission) {
		return nil // a directory that may be written but not read cannot be synced
	}
	if err == nil {
		err = errors.Join(Sync(f), f.Close())
	}
	if err != nil {
		return fmt.Errorf("sync directory: %w", err)
	}
	return nil
}
