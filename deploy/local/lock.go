package local

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/fathom-train/fathom/ps/filelock"
)

// lockDir takes the working directory for this process. The kernel gives the
// lock back when the process ends, however it ends.
func lockDir(dir string) (*os.File, error) {
	path := filepath.Join(dir, "lock")
	f, err := filelock.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if errors.Is(err, filelock.ErrLocked) {
		holder, _ := os.ReadFile(path) // without it, the message names no process
		by := "another process"
		if pid, err := strconv.Atoi(strings.TrimSpace(string(holder))); err == nil {
			by = fmt.Sprintf("process %d", pid)
		}
		return nil, fmt.Errorf("%w: %s runs a cluster in %s; if an earlier run is still at work there, wait for it or stop it", ErrWorkDirInUse, by, dir)
	}
	if err != nil {
		return nil, fmt.Errorf("lock working directory: %w", err)
	}
	if err = f.Truncate(0); err == nil {
		_, err = fmt.Fprintln(f, os.Getpid())
	}
	if err != nil {
		f.Close() // gives the lock back
		return nil, fmt.Errorf("write %s: %w", path, err)
	}
	return f, nil
}
