package checkpoint

import (
	"os"
	"path/filepath"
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
