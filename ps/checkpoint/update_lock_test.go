package checkpoint

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/ps/filelock"
)

func TestAProcessThatStallsAfterItsWriteHoldsNoLock(t *testing.T) {
	dir := t.TempDir()
	err := Update(t.Context(), dir, "file", func(write func([]byte) error) error {
		if err := write([]byte("first")); err != nil {
			return err
		}
		return Update(t.Context(), dir, "file", func(write func([]byte) error) error { return write([]byte("second")) })
	})
	if err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(filepath.Join(dir, "file")); string(text) != "second" {
		t.Errorf("the file has %q: %v", text, err)
	}
}

func TestUpdatesApartLoseNothingAndLeaveOtherFilesFree(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			err := UpdateApart(ctx, dir, "history", func(write func([]byte) error) error {
				text, err := ReadFile(ctx, dir, "history")
				if err == nil {
					err = Update(ctx, dir, "newest", func(write func([]byte) error) error { return write(text) })
				}
				if err != nil && !errors.Is(err, fs.ErrNotExist) {
					return err
				}
				return write(append(text, 'x'))
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if text, err := ReadFile(ctx, dir, "history"); len(text) != 8 {
		t.Errorf("8 updates have left %q: %v", text, err)
	}
}

// On NFS, the lock of a directory does not reach other machines, and flock(2) refuses a file that is not open for writing.
func TestUpdatesExcludeEachOtherByTheRulesOfNFS(t *testing.T) {
	defer func() { tryLock = filelock.TryLock }()
	tryLock = func(f *os.File) error {
		fd := int(f.Fd())
		var about syscall.Stat_t
		if err := syscall.Fstat(fd, &about); err != nil || about.Mode&syscall.S_IFMT == syscall.S_IFDIR {
			return err
		}
		if _, err := syscall.Write(fd, nil); err != nil {
			return syscall.EBADF
		}
		return filelock.TryLock(f)
	}
	for _, update := range []func(context.Context, string, string, func(func([]byte) error) error) error{Update, UpdateApart} {
		dir := t.TempDir()
		err := update(t.Context(), dir, "file", func(func([]byte) error) error {
			impatient, cancel := context.WithCancel(t.Context())
			cancel()
			return update(impatient, dir, "file", func(func([]byte) error) error { return nil })
		})
		if err == nil || !strings.Contains(err.Error(), "keeps") {
			t.Errorf("a second update during the first one: %v", err)
		}
		if names, err := directory(dir).List(t.Context(), ""); len(names) > 0 || err != nil {
			t.Errorf("the store lists %v, %v", names, err)
		}
	}
}

func TestAVolumeWithoutLocksIsUsedWithAWarning(t *testing.T) {
	defer slog.SetDefault(slog.Default())
	defer func() { tryLock = filelock.TryLock }()
	var logged strings.Builder
	slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
	warnedOfLocks = sync.Once{}
	for refusal, works := range map[error]bool{syscall.ENOLCK: true, syscall.ENOSYS: true, syscall.EIO: false} {
		tryLock = func(*os.File) error { return refusal }
		if err := Update(t.Context(), t.TempDir(), "file", func(write func([]byte) error) error { return write(nil) }); (err == nil) != works {
			t.Errorf("with %v: %v", refusal, err)
		}
	}
	if strings.Count(logged.String(), "has no locks") != 1 {
		t.Errorf("the log is %q", logged.String())
	}
}
