package chain

import "testing"

// A copy gives a file a new version and nothing else, so only another size shows that somebody has repaired it.
func TestASkippedFileComesBackWithAnotherSize(t *testing.T) {
	skipped := Chain{{Number: 1, State: Aside, Cause: Skipped, Files: files("a")}}
	for size, want := range map[int64]string{1: "aside a", 2: "aside; training a"} {
		seen := []File{{Name: "a", Size: size, Version: "b"}}
		if got := skipped.Apply(skipped.Take(seen)).show(); got != want {
			t.Errorf("with the size %d, the chain is %q, want %q", size, got, want)
		}
	}
}
