package process

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestRotatedKeysReachTheEnvironment(t *testing.T) {
	e := environment{dir: t.TempDir(), followed: map[string]bool{}}
	rotate := func(files map[string]string, want ...string) {
		t.Helper()
		version, link := t.TempDir(), filepath.Join(e.dir, "..data")
		for name, value := range files {
			if err := os.WriteFile(filepath.Join(version, name), []byte(value), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := errors.Join(os.RemoveAll(link), os.Symlink(version, link)); err != nil {
			t.Fatal(err)
		}
		if changed, err := e.update(); err != nil || !slices.Equal(changed, want) {
			t.Errorf("with %v, %v have changed, want %v: %v", files, changed, want, err)
		}
	}
	t.Setenv("TEST_KEY", "old")
	t.Setenv("TEST_TOKEN", "old")
	t.Setenv("TEST_REGION", "patched")
	rotate(map[string]string{"TEST_KEY": "old", "TEST_TOKEN": "old", "TEST_REGION": "a"})
	rotate(nil)
	rotate(map[string]string{"TEST_KEY": "new", "TEST_REGION": "b"}, "TEST_KEY", "TEST_TOKEN")
	if got := []string{os.Getenv("TEST_KEY"), os.Getenv("TEST_TOKEN"), os.Getenv("TEST_REGION")}; !slices.Equal(got, []string{"new", "", "patched"}) {
		t.Errorf("the variables are %q", got)
	}
}
