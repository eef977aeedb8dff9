package firstpass

import (
	"fmt"
	"iter"
	"os"
	"slices"
	"sync"
)

// partBytes is the most that Held puts into one part.
const partBytes = 64 << 10

// Spool keeps blobs in bounded memory. What does not fit goes to a temporary file. It is safe for concurrent use.
type Spool struct {
	// Memory is how many bytes are held. With 0 all are, and the other two fields are not used.
	Memory int
	// Create makes the file.
	Create func() (*os.File, error)
	// Warn is called once if the file cannot be written. All further parts are then held in memory.
	Warn func(error)

	mu   sync.Mutex
	held int
	file *os.File
	end  int64
}

// Blob is bytes that came in parts. One goroutine adds to it, and then any may read it.
type Blob struct {
	spool *Spool
	parts []part
}

// part is either held, or lies in a file.
type part struct {
	held []byte
	file *os.File
	at   int64
	size int
}

// New returns an empty blob.
func (s *Spool) New() *Blob { return &Blob{spool: s} }

// Held returns a blob of bytes that are in memory anyway.
func Held(bytes []byte) *Blob {
	b := new(Spool).New()
	for some := range slices.Chunk(bytes, partBytes) {
		b.Add(some)
	}
	return b
}

// Add appends a part, which the caller must not change afterwards.
func (b *Blob) Add(bytes []byte) {
	s := b.spool
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Memory > 0 && s.held+len(bytes) > s.Memory {
		err := s.write(bytes)
		if err == nil {
			b.parts = append(b.parts, part{file: s.file, at: s.end, size: len(bytes)})
			s.end += int64(len(bytes))
			return
		}
		s.Memory = 0
		s.Warn(err)
	}
	s.held += len(bytes)
	b.parts = append(b.parts, part{held: bytes, size: len(bytes)})
}

func (s *Spool) write(bytes []byte) (err error) {
	if s.file == nil {
		if s.file, err = s.Create(); err != nil {
			return err
		}
	}
	_, err = s.file.WriteAt(bytes, s.end)
	return err
}

// Size returns the number of bytes.
func (b *Blob) Size() (n uint64) {
	for _, p := range b.parts {
		n += uint64(p.size)
	}
	return n
}

// Parts yields the parts as they were added, up to one that cannot be read.
func (b *Blob) Parts() iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for _, p := range b.parts {
			bytes := p.held
			if p.file != nil {
				bytes = make([]byte, p.size)
				if _, err := p.file.ReadAt(bytes, p.at); err != nil {
					yield(nil, fmt.Errorf("read a result of the first pass back from its temporary file: %w", err))
					return
				}
			}
			if !yield(bytes, nil) {
				return
			}
		}
	}
}
