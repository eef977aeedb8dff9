package newfile

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"testing"
)

func TestStreamWritesEveryByte(t *testing.T) {
	r := rand.NewChaCha8([32]byte{})
	for _, size := range []int{0, 100, smallFile, smallFile + 1, streamPiece, 3*streamPiece + 12345} {
		want := make([]byte, size)
		r.Read(want)
		f, err := Create(t.TempDir(), "a")
		if err != nil {
			t.Fatal(err)
		}
		s := NewStream(f)
		if _, err = io.Copy(s, io.MultiReader(bytes.NewReader(want[:size/7]), bytes.NewReader(want[size/7:]))); err == nil {
			err = s.Sync()
		}
		got, readErr := os.ReadFile(f.Name())
		if err := errors.Join(err, readErr, f.Close()); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d of %d bytes are read: %v", len(got), size, err)
		}
	}
}

func TestStreamReportsAPieceThatWasNotWritten(t *testing.T) {
	f, err := Create(t.TempDir(), "a")
	if err != nil {
		t.Fatal(err)
	}
	f.Close() // so that writes fail
	s := NewStream(f)
	if _, err = s.Write(make([]byte, streamPiece)); err == nil {
		err = s.Sync()
	}
	if !errors.Is(err, os.ErrClosed) {
		t.Errorf("got %v", err)
	}
}
