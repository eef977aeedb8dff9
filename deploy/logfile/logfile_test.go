package logfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestALogKeepsTheNewestLinesWithinItsSize(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.jsonl")
	o := Options{MaxBytes: 100, Backups: 4, Perm: 0o600, Sync: true}
	write := func(from, to int) {
		t.Helper()
		a, err := Open(path, o)
		if err != nil {
			t.Fatal(err)
		}
		for i := from; i < to; i++ {
			if _, err := fmt.Fprintf(a, "line %04d\n", i); err != nil {
				t.Fatal(err)
			}
		}
		if err := a.Close(); err != nil {
			t.Fatal(err)
		}
	}
	write(0, 95)
	write(95, 1000) // after a restart it goes on in the same file
	var kept string
	for i := o.Backups; i >= 0; i-- {
		name := (&File{path: path}).name(i)
		text, err := os.ReadFile(name)
		if err != nil || len(text) > 100 {
			t.Errorf("%s: %d bytes, %v", name, len(text), err)
		}
		kept += string(text)
	}
	var want strings.Builder
	for i := 1000 - 10*(o.Backups+1); i < 1000; i++ {
		fmt.Fprintf(&want, "line %04d\n", i)
	}
	if kept != want.String() {
		t.Errorf("kept:\n%s", kept)
	}
	if all, err := os.ReadDir(filepath.Dir(path)); err != nil || len(all) != o.Backups+1 {
		t.Errorf("%d files, %v", len(all), err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info.Mode(), err)
	}
	if _, err := Open(os.DevNull, o); err == nil {
		t.Error("a device was taken for a durable log")
	}
}

func TestALineOutlivesAFailedRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	if err := os.Mkdir(path+".1", 0o700); err != nil { // which a file cannot replace
		t.Fatal(err)
	}
	l, err := Open(path, Options{MaxBytes: 1, Backups: 1, Perm: 0o600})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, first := fmt.Fprint(l, "a")
	_, second := fmt.Fprint(l, "b")
	if text, err := os.ReadFile(path); first != nil || second == nil || string(text) != "ab" {
		t.Errorf("the writes return %v and %v, and the file has %q, %v", first, second, text, err)
	}
}
