package replica

import (
	"errors"
	"os"
	"testing"
)

func TestACrashLeavesNoSpilledRowsBehind(t *testing.T) {
	dir := t.TempDir()
	f, err := SpillDir(dir).Create()
	if err != nil {
		t.Fatal(err)
	}
	_, writeErr := f.WriteAt([]byte("rows"), 0)
	left, err := os.ReadDir(dir)
	if err := errors.Join(writeErr, err, f.Close()); err != nil || len(left) > 0 {
		t.Errorf("a crash would leave %v: %v", left, err)
	}
}
