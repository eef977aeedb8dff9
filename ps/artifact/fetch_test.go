package artifact

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/shard"
)

// TestArtifactAtAURL is copied, and the copy goes with it.
func TestArtifactAtAURL(t *testing.T) {
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	m, about := madeModel(100, 1)
	dir := filepath.Join(t.TempDir(), "artifact")
	if _, err := Write(t.Context(), dir, about, m); err != nil {
		t.Fatal(err)
	}
	a, err := OpenAt(t.Context(), "file://"+dir)
	if err != nil {
		t.Fatal(err)
	}
	rows := 0
	if err := a.Scan(t.Context(), 0, func(keys []shard.Key, weights []float32) error {
		rows += len(keys)
		return nil
	}); err != nil || rows != 100 || len(a.Dense(0)) != 6 {
		t.Errorf("%d rows, tensor %v, error %v", rows, a.Dense(0), err)
	}
	if err := a.Close(); err != nil {
		t.Error(err)
	}
	if _, err := OpenAt(t.Context(), "file://"+filepath.Dir(dir)); err == nil {
		t.Error("opened what is no artifact")
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, error %v", left, err)
	}
}
