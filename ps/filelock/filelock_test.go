package filelock

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOneWriterOrManyReadersHoldALock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	writer, err := OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	var readers [2]*os.File
	for i := range readers {
		if readers[i], err = os.Open(path); err != nil {
			t.Fatal(err)
		}
		defer readers[i].Close()
	}
	if err := TryRLock(readers[0]); !errors.Is(err, ErrLocked) {
		t.Errorf("a reader beside a writer: %v", err)
	}
	if err := errors.Join(writer.Close(), RLock(readers[0]), TryRLock(readers[1])); err != nil {
		t.Errorf("two readers after the writer: %v", err)
	}
	if _, err := OpenFile(path, os.O_RDWR, 0); !errors.Is(err, ErrLocked) {
		t.Errorf("a writer beside the readers: %v", err)
	}
}
