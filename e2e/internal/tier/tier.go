// Package tier says when an end-to-end test runs. One that calls nothing here is part of `make test`.
package tier

import (
	"os"
	"testing"
)

// CI leaves a test out of `make test`. `.ci/run` runs it afterwards.
func CI(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("too slow for -short")
	}
}

// Long leaves a test to `.ci/run long`, which finds its name in .ci/skips.txt.
func Long(t *testing.T) {
	t.Helper()
	if !IsLong() {
		t.Skip("runs with FATHOM_TESTS=long")
	}
}

// IsLong reports whether the long tests are asked for.
func IsLong() bool { return os.Getenv("FATHOM_TESTS") == "long" }

// Threads is the GOMAXPROCS of the processes that tests start, or "" for Go's default.
func Threads() string { return os.Getenv("FATHOM_TEST_THREADS") }
