package checkpoint

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"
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
