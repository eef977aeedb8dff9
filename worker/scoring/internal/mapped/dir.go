package mapped

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/ps/diskspace"
	"github.com/fathom-train/fathom/ps/filelock"
)

const (
	suffix = ".fathom-table"
	// partial is the folder of the process that holds the directory's lock. Whatever the next one finds there is left from a crash.
	partial = "fathom-partial"
	// keepUnused is how long a file outlives its last use, for a restart or a rollback.
	keepUnused = 10 * time.Minute
)

// Dir is a directory of Files. One process at a time builds or sweeps, and opening a file needs no write access.
type Dir struct {
	Path string
	Log  *slog.Logger
}

// Content describes a file.
type Content struct {
	// Key has all that the content depends on.
	Key string
	// Bytes is its size, and ScratchBytes is what Write puts into the folder scratch.
	Bytes        int
	ScratchBytes int64
	// Write writes the content. What it leaves out is zero.
	Write func(to io.WriterAt, scratch string) error
}

// Open maps the file with a content. It builds the file first if that is missing or damaged.
func (d Dir) Open(ctx context.Context, c Content) (*File, error) {
	path := filepath.Join(d.Path, fmt.Sprintf("%.16x%s", sha256.Sum256([]byte(c.Key)), suffix))
	if f, err := open(path, c.Bytes); err == nil {
		return f, nil
	}
	f, err := d.build(ctx, path, c)
	if errors.Is(err, unix.EROFS) || errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) || errors.Is(err, unix.ENOTDIR) {
		err = fmt.Errorf("%w; the table cache needs a writable directory with %s free for this table", err, show.Bytes(c.diskBytes()))
	}
	return f, err
}

func (c Content) diskBytes() uint64 { return uint64(fileBytes(c.Bytes) + c.ScratchBytes) }

func (d Dir) build(ctx context.Context, path string, c Content) (*File, error) {
	locked, err := d.awaitLock(ctx)
	if err != nil {
		return nil, err
	}
	defer locked.Close() // read only
	switch f, err := open(path, c.Bytes); {
	case errors.Is(err, ErrDamaged):
		d.Log.Warn("a file of the table cache is built again", "error", err)
	case !errors.Is(err, fs.ErrNotExist):
		return f, err // another process has built it
	}
	began, scratch := time.Now(), filepath.Join(d.Path, partial)
	if err := d.makeRoom(c.diskBytes()); err != nil {
		return nil, err
	}
	written := filepath.Join(scratch, filepath.Base(path))
	if err = write(written, c); err == nil {
		err = os.Rename(written, path)
	}
	if err := errors.Join(err, os.RemoveAll(scratch)); err != nil {
		return nil, err
	}
	d.Log.Info("a table is added to the cache", "file", path, "size", show.Bytes(uint64(c.Bytes)), "took", time.Since(began).Round(time.Millisecond))
	return open(path, c.Bytes)
}

// openAlone locks a file or directory until it is closed. It returns nil if another user has it locked.
func openAlone(path string) (*os.File, error) {
	f, err := filelock.OpenFile(path, os.O_RDONLY, 0)
	if errors.Is(err, filelock.ErrLocked) {
		return nil, nil
	}
	return f, err
}

func (d Dir) awaitLock(ctx context.Context) (*os.File, error) {
	if err := os.MkdirAll(d.Path, 0o777); err != nil {
		return nil, err
	}
	for tell := time.After(time.Second); ; {
		if f, err := openAlone(d.Path); f != nil || err != nil {
			return f, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-tell:
			d.Log.Info("waiting for another process that is adding a table to the cache", "directory", d.Path)
			tell = time.After(time.Minute)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// makeRoom creates an empty folder partial. If the disk is too full, it first removes all files that are not open.
func (d Dir) makeRoom(need uint64) error {
	scratch := filepath.Join(d.Path, partial)
	if err := os.RemoveAll(scratch); err != nil {
		return err
	}
	for swept := false; ; swept = true {
		if free, known := diskspace.Free(d.Path); free >= need || !known {
			return os.Mkdir(scratch, 0o777)
		} else if swept {
			return fmt.Errorf("%s has %s free: %w", d.Path, show.Bytes(free), unix.ENOSPC)
		}
		if err := d.sweep(0); err != nil {
			return err
		}
	}
}

// Sweep removes the files that have not been used for a while. It leaves a directory alone that is busy or read-only.
func (d Dir) Sweep() {
	if unix.Access(d.Path, unix.W_OK) != nil {
		return
	}
	locked, err := openAlone(d.Path)
	if locked != nil {
		err = errors.Join(d.sweep(keepUnused), os.RemoveAll(filepath.Join(d.Path, partial)), locked.Close())
	}
	if err != nil {
		d.Log.Warn("unused files of the table cache cannot be removed", "error", err)
	}
}

func (d Dir) sweep(unused time.Duration) error {
	entries, failed := os.ReadDir(d.Path)
	for _, e := range entries {
		info, err := e.Info()
		if err == nil && strings.HasSuffix(e.Name(), suffix) && time.Since(info.ModTime()).Abs() >= unused {
			var f *os.File
			if f, err = openAlone(filepath.Join(d.Path, e.Name())); f != nil {
				err = errors.Join(os.Remove(f.Name()), f.Close())
			}
		}
		if !errors.Is(err, fs.ErrNotExist) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

// write writes a whole file to the disk.
func write(path string, c Content) (err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o444)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Truncate(fileBytes(c.Bytes)); err != nil {
		return err
	}
	if err := c.Write(&syncing{file: f}, filepath.Dir(path)); err != nil {
		return err
	}
	pages, sums, page := pagesOf(c.Bytes), checksumsOf(path), make([]byte, pageBytes)
	from, to := bufio.NewReaderSize(f, 256<<10), bufio.NewWriter(io.NewOffsetWriter(f, int64(pages)*pageBytes))
	for i := range pages {
		if _, err := io.ReadFull(from, page); err != nil {
			return err
		}
		to.Write(binary.LittleEndian.AppendUint32(page[:0], sums.of(i, page))) // Flush reports its error
	}
	return errors.Join(to.Flush(), f.Sync())
}

// syncing bounds the pages that are not on the disk yet. They count against a memory limit, and cannot be evicted.
type syncing struct {
	file  *os.File
	dirty int
}

func (s *syncing) WriteAt(p []byte, offset int64) (int, error) {
	n, err := s.file.WriteAt(p, offset)
	if s.dirty += n; err == nil && s.dirty >= 16<<20 {
		s.dirty, err = 0, s.file.Sync()
	}
	return n, err
}
