package mapped

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var text = bytes.Repeat([]byte("fathom."), 2000)

func content(key string, builds *atomic.Int32) Content {
	return Content{Key: key, Bytes: len(text), Write: func(to io.WriterAt, _ string) error {
		builds.Add(1)
		_, err := to.WriteAt(text, 0)
		return err
	}}
}

func newDir(t *testing.T) Dir { return Dir{t.TempDir(), slog.New(slog.DiscardHandler)} }

func (d Dir) wantEntries(t *testing.T, n int) {
	t.Helper()
	if all := must(os.ReadDir(d.Path)); len(all) != n {
		t.Errorf("the directory has %v, want %d entries", all, n)
	}
}

func TestAFileIsBuiltOnce(t *testing.T) {
	d, builds := newDir(t), new(atomic.Int32)
	must(0, os.MkdirAll(filepath.Join(d.Path, partial, "left by a crash"), 0o700))
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() { must(0, must(d.Open(t.Context(), content("a", builds))).Close()) })
	}
	all.Wait()
	defer must(openAlone(d.Path)).Close() // as if another process were building
	must(0, must(d.Open(t.Context(), content("a", builds))).Close())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := d.Open(ctx, content("b", builds)); !errors.Is(err, context.Canceled) || builds.Load() != 1 {
		t.Errorf("%d builds, %v", builds.Load(), err)
	}
	d.wantEntries(t, 1)
}

func TestOnlyUnusedFilesAreRemoved(t *testing.T) {
	d, builds := newDir(t), new(atomic.Int32)
	defer must(d.Open(t.Context(), content("open", builds))).Close()
	must(0, must(d.Open(t.Context(), content("old", builds))).Close())
	must(0, os.WriteFile(filepath.Join(d.Path, "notes"), nil, 0o600))
	for _, name := range must(filepath.Glob(d.Path + "/*")) {
		must(0, os.Chtimes(name, time.Time{}, time.Now().Add(-keepUnused)))
	}
	must(0, must(d.Open(t.Context(), content("recent", builds))).Close())
	d.Sweep()
	d.wantEntries(t, 3)
	for i, full := range []Content{{Bytes: 1, Write: func(io.WriterAt, string) error { return syscall.ENOSPC }}, {Bytes: 1 << 60}} {
		if _, err := d.Open(t.Context(), full); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("with a full disk: %v", err)
		}
		d.wantEntries(t, 3-i)
	}
}

// FuzzDamage changes a byte and cuts pages off, before or after the file is opened. A reader gets the content or ErrDamaged.
func FuzzDamage(f *testing.F) {
	for _, opened := range []bool{false, true} {
		for _, at := range []uint16{0, 5000, 13_999, 4*pageBytes + 9} {
			f.Add(at, byte(1), byte(9), opened)
		}
		f.Add(uint16(0), byte('f'), byte(2), opened)
	}
	f.Fuzz(func(t *testing.T, at uint16, value, pages byte, opened bool) {
		d, c := newDir(t), content("a", new(atomic.Int32))
		file := must(d.Open(t.Context(), c))
		name := file.file.Name()
		b := must(os.ReadFile(name))
		b[int(at)%len(b)] = value
		must(0, errors.Join(os.Chmod(name, 0o600), os.WriteFile(name, b[:min(len(b), int(pages)*pageBytes)], 0)))
		reopen := func() { file = must(must(d.Open(t.Context(), c)), file.Close()) }
		if file.Refresh(); !opened {
			reopen()
		}
		read := func() error {
			if file.Need(0, len(text)/2, []int32{1, -1, 0}); !bytes.Equal(file.Bytes, text) {
				t.Error("the content is wrong")
			}
			return nil
		}
		if errors.Is(Guard(read), ErrDamaged) {
			must(0, file.Discard())
			reopen()
		}
		must(0, errors.Join(Guard(read), file.Close()))
	})
}
