package newfile

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAbandonedFoldersGo(t *testing.T) {
	root := t.TempDir()
	t.Setenv("TMPDIR", root)
	used, remove, err := TempDir()
	if err != nil {
		t.Fatal(err)
	}
	killed := filepath.Join(root, TempPrefix+"7") // the kernel has released its lock
	if err := errors.Join(os.MkdirAll(filepath.Join(killed, "artifact"), 0o700), os.WriteFile(killed+lockEnding, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	_, removeNext, err := TempDir()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(used); err != nil {
		t.Errorf("a folder in use has gone: %v", err)
	}
	if err := errors.Join(remove(), remove(), removeNext()); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(root); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
