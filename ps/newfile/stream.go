package newfile

import (
	"os"
	"sync"
	"unsafe"

	"github.com/fathom-train/fathom/ps/internal/durable"
)

// streamPiece is what a Stream writes at once, streamBlock what its memory is aligned to: no less than any disk's block.
const (
	streamPiece = 1 << 20
	streamBlock = 4 << 10
	// smallFile is up to how many bytes a Stream takes no whole piece. An export has a Stream open for every table.
	smallFile = 128 << 10
)

// oneAtATime is held while a piece is written: the log of a server then waits behind one of them, not behind gigabytes
// in the page cache.
var oneAtATime sync.Mutex

// Stream fills a new, large file from start to end, past the page cache where the system can. One piece is on its way to the
// disk while the next one is filled.
type Stream struct {
	file *os.File
	// piece is being filled, other written; done has the result of that.
	piece, other []byte
	done         chan error
	direct       bool
}

// NewStream begins to write to a file. Who gives up before Sync just closes the file.
func NewStream(f *os.File) *Stream {
	s := &Stream{file: f, done: make(chan error, 1)}
	s.done <- nil
	return s
}

// Sync ends the stream: it writes what is left and makes the file durable.
func (s *Stream) Sync() error {
	if err := s.Flush(); err != nil {
		return err
	}
	return durable.Sync(s.file)
}

// Flush ends the stream like Sync, for a caller that syncs the file itself.
func (s *Stream) Flush() error {
	if err := <-s.done; err != nil {
		return err
	}
	if s.direct {
		if err := setDirect(s.file, false); err != nil {
			return err
		}
	}
	_, err := s.file.Write(s.piece)
	givePiece(s.piece)
	givePiece(s.other)
	s.piece, s.other = nil, nil
	return err
}

// Write implements io.Writer. An error may be that of earlier bytes.
func (s *Stream) Write(b []byte) (n int, err error) {
	if cap(s.piece) < streamPiece && len(s.piece)+len(b) > smallFile {
		s.piece = append(takePiece(), s.piece...)
	}
	for n < len(b) {
		k := min(len(b)-n, streamPiece-len(s.piece))
		s.piece, n = append(s.piece, b[n:n+k]...), n+k
		if len(s.piece) < streamPiece {
			break
		}
		if err := <-s.done; err != nil {
			s.done <- err
			return n, err
		}
		if s.other == nil { // the first piece: small files get none of this
			s.other, s.direct = takePiece(), setDirect(s.file, true) == nil
		}
		s.piece, s.other = s.other[:0], s.piece
		go func(piece []byte) { s.done <- writePiece(s.file, piece) }(s.other)
	}
	return n, nil
}

func writePiece(f *os.File, piece []byte) error {
	oneAtATime.Lock()
	defer oneAtATime.Unlock()
	n, err := f.Write(piece)
	if refusesDirect(err) && setDirect(f, false) == nil {
		_, err = f.Write(piece[n:])
	}
	return err
}

// pieces has the memory of finished streams. A short job writes a checkpoint every few milliseconds.
var pieces = sync.Pool{New: func() any { return aligned() }}

// takePiece returns empty room for a piece.
func takePiece() []byte { return pieces.Get().(*[streamPiece]byte)[:0] }

// givePiece keeps memory that is from takePiece.
func givePiece(piece []byte) {
	if cap(piece) == streamPiece {
		pieces.Put((*[streamPiece]byte)(piece[:streamPiece]))
	}
}

// aligned returns new room for a piece.
func aligned() *[streamPiece]byte {
	b := make([]byte, streamPiece+streamBlock)
	skip := -uintptr(unsafe.Pointer(unsafe.SliceData(b))) % streamBlock
	return (*[streamPiece]byte)(b[skip:])
}
