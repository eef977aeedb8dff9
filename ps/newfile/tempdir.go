package newfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/fathom-train/fathom/ps/filelock"
)

// TempPrefix begins the names of the folders of TempDir.
const TempPrefix = "fathom-scratch-"

// lockEnding is that of the file beside such a folder, which its process keeps locked. It is made first and deleted last.
const lockEnding = ".lock"

// TempDir makes a private folder in the temporary directory, and returns what deletes it. If the process is killed first, the next
// call of TempDir or RemoveAbandoned in any process does.
func TempDir() (dir string, remove func() error, err error) {
	RemoveAbandoned()
	lock, err := newLock()
	if err != nil {
		return "", nil, err
	}
	dir = strings.TrimSuffix(lock.Name(), lockEnding)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", nil, errors.Join(err, os.Remove(lock.Name()), lock.Close())
	}
	return dir, sync.OnceValue(func() error { return removeLocked(lock) }), nil
}

// newLock makes a locked file. On a file system without locks it stays unlocked, and no other process can lock it either.
func newLock() (*os.File, error) {
	for range triesMax {
		lock, err := os.CreateTemp("", TempPrefix+"*"+lockEnding)
		if err != nil {
			return nil, err
		}
		taken := errors.Is(filelock.TryLock(lock), filelock.ErrLocked)
		if _, err := os.Stat(lock.Name()); !taken && err == nil {
			return lock, nil
		}
		lock.Close() // another process has taken it for abandoned, and deletes it
	}
	return nil, &fs.PathError{Op: "make a folder in", Path: os.TempDir(), Err: filelock.ErrLocked}
}

// RemoveAbandoned deletes the folders of TempDir whose processes have ended. What it cannot delete is another user's, and only takes room.
func RemoveAbandoned() {
	names, _ := filepath.Glob(filepath.Join(os.TempDir(), TempPrefix+"*"+lockEnding))
	for _, name := range names {
		if lock, err := filelock.OpenFile(name, os.O_RDWR, 0); err == nil {
			_ = removeLocked(lock)
		}
	}
}

// removeLocked deletes a folder, and then its lock.
func removeLocked(lock *os.File) error {
	defer lock.Close() // nothing was written
	if err := os.RemoveAll(strings.TrimSuffix(lock.Name(), lockEnding)); err != nil {
		return err
	}
	return os.RemoveAll(lock.Name())
}
