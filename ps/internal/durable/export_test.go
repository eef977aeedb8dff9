package durable

import (
	"os"
	"testing"
)

// Replace stands in for the system's calls until a test ends.
func Replace(t *testing.T, sync func(*os.File) error, move func(from, to string) error) {
	fsync = sync
	rename = move
	t.Cleanup(func() {
		fsync = (*os.File).Sync
		rename = os.Rename
	})
}
