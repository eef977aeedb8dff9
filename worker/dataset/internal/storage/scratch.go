package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
)

// Scratch is a file in the cache that only this process uses. It is deleted when it is
// closed; that of a killed process goes when its room is needed.
type Scratch struct {
	folder *folder
	file   *os.File

	mu   sync.Mutex // guards size
	size int64
}

// scratchPrefix begins the name of the folder of a Scratch.
const scratchPrefix = "decoded-"

// ErrNoRoom says that the cache is full.
var ErrNoRoom = errors.New("there is no room for more")

// Scratch makes such a file.
func (f *Files) Scratch() (*Scratch, error) {
	c := f.cache
	fail := func(err error) (*Scratch, error) {
		return nil, fmt.Errorf("make a file in the cache of data: %w", err)
	}
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return fail(err)
	}
	dir, err := os.MkdirTemp(c.dir, scratchPrefix)
	if err != nil {
		return fail(err)
	}
	s := &Scratch{}
	if s.folder, err = c.folder(filepath.Base(dir)); err != nil {
		return nil, err
	}
	if s.file, err = os.OpenFile(filepath.Join(dir, "blocks"), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
		return fail(errors.Join(err, s.folder.close(), os.RemoveAll(dir)))
	}
	return s, nil
}

// Write writes b behind what is there, and returns where. It is safe for concurrent use.
func (s *Scratch) Write(b []byte) (at int64, err error) {
	n := int64(len(b))
	if ok, err := s.folder.cache.room(n); err != nil {
		return 0, err
	} else if !ok {
		return 0, fmt.Errorf("the cache of data in %s: %w", s.folder.cache.dir, ErrNoRoom)
	}
	s.mu.Lock()
	at = s.size
	s.size += n
	s.mu.Unlock()
	_, err = s.file.WriteAt(b, at)
	return at, err
}

// ReadAt implements io.ReaderAt.
func (s *Scratch) ReadAt(b []byte, at int64) (int, error) { return s.file.ReadAt(b, at) }

// Close deletes the file.
func (s *Scratch) Close() error {
	s.folder.cache.giveBack(s.size)
	return errors.Join(s.file.Close(), s.folder.close(), os.RemoveAll(s.folder.dir)) // NFS keeps a file that is open
}
