package dataset

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"sync"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/storage"
)

// spill keeps decoded blocks on disk that memory has no room for. Its files belong to one
// Set and hold blocks as they are in memory, so they need no version. Without room, or with
// a disk that fails, the files of the data are read again.
type spill struct {
	files *storage.Files
	log   *slog.Logger

	mu sync.Mutex // guards what follows
	// written are the files, and writes counts the blocks, which go to them in turn.
	written []*storage.Scratch
	writes  int
	off     bool // nothing more is written, which was said
}

// spilled is where a block is on disk; Size is 0 where it is not.
type spilled struct {
	file *storage.Scratch
	stretch
}

// stretch is some bytes of a file, with their checksum.
type stretch struct {
	At, Size int64
	Sum      uint64
}

// read returns the bytes, aligned for all numbers.
func (s stretch) read(file io.ReaderAt) ([]byte, error) {
	words := make([]uint64, (s.Size+7)/8)
	bytes := unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(words))), s.Size)
	if _, err := file.ReadAt(bytes, s.At); err != nil {
		return nil, err
	}
	if xxh3.Hash(bytes) != s.Sum {
		return nil, fmt.Errorf("the checksum of the block at byte %d is wrong", s.At)
	}
	return bytes, nil
}

// The system lets one thread at a time write to a file, so every threadsOfFile threads get another, up to spillFilesMax.
const threadsOfFile, spillFilesMax = 4, 8

// open returns the file for the next block, which is made when it is first needed; nil when there is none.
func (s *spill) open() *storage.Scratch {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.off && len(s.written) < min((runtime.GOMAXPROCS(0)+threadsOfFile-1)/threadsOfFile, spillFilesMax) {
		if file, err := s.files.Scratch(); err != nil {
			s.stop(full, err)
		} else {
			s.written = append(s.written, file)
		}
	}
	if s.off {
		return nil
	}
	file := s.written[s.writes%len(s.written)]
	s.writes++
	return file
}

// What stop says.
const (
	full    = "decoded data fit neither memory nor the cache on disk: what does not is read from the files in every epoch"
	damaged = "decoded data in the cache on disk are damaged: they are read from the files again"
)

// stop ends writing and says why, once. mu is held.
func (s *spill) stop(why string, err error) {
	if !s.off {
		s.off = true
		s.log.Warn(why, "error", err)
	}
}

var storedBlocks = sync.Pool{New: func() any { return new([]byte) }}

// keep writes a block, if it can.
func (s *spill) keep(b *block.Block) (to spilled) {
	file := s.open()
	if file == nil {
		return to
	}
	buffer := storedBlocks.Get().(*[]byte)
	defer storedBlocks.Put(buffer)
	*buffer = b.AppendStored((*buffer)[:0])
	data := *buffer
	at, err := file.Write(data)
	if err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.stop(full, err)
		return to
	}
	return spilled{file, stretch{at, int64(len(data)), xxh3.Hash(data)}}
}

// read returns a block that was kept, nil when the disk has damaged it.
func (s *spill) read(from spilled) *block.Block {
	bytes, err := from.read(from.file)
	if err == nil {
		return block.Restored(bytes)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop(damaged, err)
	return nil
}

func (s *spill) close() (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, file := range s.written {
		err = errors.Join(err, file.Close())
	}
	return err
}
