package firstpass

import (
	"os"
	"path/filepath"
	"testing"
)

func joined(t *testing.T, blobs ...*Blob) (text string) {
	t.Helper()
	for _, b := range blobs {
		for part, err := range b.Parts() {
			if err != nil {
				t.Fatal(err)
			}
			text += string(part)
		}
	}
	return text
}

// spooled adds the parts of two blobs in turns, with memory for two parts and a file in a folder.
func spooled(t *testing.T, dir string) (s *Spool, blobs []*Blob, warnings int) {
	s = &Spool{Memory: 4, Warn: func(error) { warnings++ }}
	s.Create = func() (*os.File, error) { return os.Create(filepath.Join(dir, "spool")) }
	t.Cleanup(func() { s.file.Close() })
	blobs = []*Blob{s.New(), s.New()}
	for i, part := range []string{"a1", "b1", "a2", "b2", "a3", "b3"} {
		blobs[i%2].Add([]byte(part))
	}
	if got := joined(t, blobs...); got != "a1a2a3b1b2b3" || blobs[0].Size() != 6 {
		t.Errorf("the blobs are %q, the first of %d bytes", got, blobs[0].Size())
	}
	return s, blobs, warnings
}

func TestResultsBeyondTheMemoryWaitInAFile(t *testing.T) {
	s, blobs, warnings := spooled(t, t.TempDir())
	if s.held != 4 || warnings != 0 {
		t.Errorf("%d bytes are held, with %d warnings", s.held, warnings)
	}
	if err := s.file.Truncate(1); err != nil {
		t.Fatal(err)
	}
	var last error
	for _, err := range blobs[0].Parts() {
		last = err
	}
	if last == nil {
		t.Error("a file that was cut short gives no error")
	}
}

func TestResultsStayInMemoryWithoutAFile(t *testing.T) {
	if _, _, warnings := spooled(t, filepath.Join(t.TempDir(), "missing")); warnings != 1 {
		t.Errorf("%d warnings", warnings)
	}
}
