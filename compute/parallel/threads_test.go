package parallel

import "testing"

// It is not parallel, because the number of threads belongs to the process.
func TestOccupantsShareTheThreadsWithoutChangingTheirNumber(t *testing.T) {
	defer SetThreads(AllThreads())
	SetThreads(16)
	for range 4 {
		defer Occupy()()
	}
	if Threads() != 4 || AllThreads() != 16 {
		t.Errorf("each of four occupants has %d of %d threads, want 4 of 16", Threads(), AllThreads())
	}
}
