package ps

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/fathom-train/fathom/ps/filelock"
)

// lockDir makes sure that no other process uses the directory: the log would
// wait for ever for its own lock.
func lockDir(dir string) (unlock func() error, err error) {
	f, err := filelock.OpenFile(filepath.Join(dir, "LOCK"), os.O_CREATE|os.O_RDWR, 0o600)
	if errors.Is(err, filelock.ErrLocked) {
		return nil, fmt.Errorf("data directory %s is in use by another process", dir)
	}
	if err != nil {
		return nil, fmt.Errorf("lock data directory: %w", err)
	}
	return f.Close, nil
}
