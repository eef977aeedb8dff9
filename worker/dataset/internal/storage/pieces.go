package storage

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
)

const (
	// pieceBytes is the size of the pieces in which an object is fetched and cached.
	pieceBytes = 8 << 20
	// piecesAhead are fetched at the same time when an object is read from start to end.
	piecesAhead = 4
	// aloneBytes are read at least where the cache has no room.
	aloneBytes = 256 << 10
)

// pieces reads an object through the cache.
type pieces struct {
	*object
	folder *folder
	life   context.Context // ends with the set of files
	ahead  *sync.WaitGroup

	mu sync.Mutex
	// next is where a reader that goes from start to end reads next; asked is the last
	// piece that was fetched ahead for it.
	next, asked int64
	// alone are bytes at aloneAt, for small reads of what is not in the cache.
	alone   []byte
	aloneAt int64
}

// ReadAt implements io.ReaderAt.
func (p *pieces) ReadAt(b []byte, off int64) (n int, err error) {
	p.readAhead(off, int64(len(b)))
	for n < len(b) && off < p.Size {
		piece := off / pieceBytes
		f, err := p.fetch(p.life, piece)
		if err != nil {
			return n, err
		}
		end := min(len(b), n+int(min(p.Size, (piece+1)*pieceBytes)-off))
		if f == nil {
			err = p.readAlone(b[n:end], off)
		} else {
			_, err = f.ReadAt(b[n:end], off-piece*pieceBytes)
			f.Close() // read only
		}
		if err != nil {
			return n, err
		}
		off += int64(end - n)
		n = end
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// fetch returns a piece as a file; nil where the cache has no room for it.
func (p *pieces) fetch(ctx context.Context, piece int64) (*os.File, error) {
	name := strconv.FormatInt(piece, 10)
	size := min(pieceBytes, p.Size-piece*pieceBytes)
	find := func() (*os.File, error) {
		f, err := os.Open(filepath.Join(p.folder.dir, name))
		if err != nil {
			return nil, nil // not there yet
		}
		// A power cut can leave a file that has its name and not its bytes.
		if info, err := f.Stat(); err != nil || info.Size() != size {
			f.Close()
			return nil, nil
		}
		return f, nil
	}
	if f, err := find(); f != nil || err != nil {
		return f, err
	}
	if ok, err := p.folder.cache.room(size); !ok || err != nil {
		return nil, err
	}
	f, err := p.folder.make(ctx, name, find, func(out *os.File) (string, error) {
		return name, p.copy(ctx, out, piece*pieceBytes, size)
	})
	if errors.Is(err, syscall.ENOSPC) {
		return nil, nil // others have filled the disk
	}
	return f, err
}

// readAhead fetches the next pieces for who reads from start to end. An error is not
// reported here: who needs the piece will meet it.
func (p *pieces) readAhead(off, n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	inOrder := off == p.next
	p.next = off + n
	if !inOrder || off == 0 {
		return
	}
	now := off / pieceBytes
	for piece := max(p.asked, now) + 1; piece <= now+piecesAhead && piece*pieceBytes < p.Size; piece++ {
		p.asked = piece
		p.ahead.Go(func() {
			if f, _ := p.fetch(p.life, piece); f != nil {
				f.Close()
			}
		})
	}
}

// readAlone reads past the cache.
func (p *pieces) readAlone(b []byte, off int64) error {
	if len(b) >= aloneBytes {
		return p.copy(p.life, bytes.NewBuffer(b[:0]), off, int64(len(b)))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if at := off - p.aloneAt; at < 0 || at+int64(len(b)) > int64(len(p.alone)) {
		var buf bytes.Buffer
		if err := p.copy(p.life, &buf, off, min(aloneBytes, p.Size-off)); err != nil {
			return err
		}
		p.alone, p.aloneAt = buf.Bytes(), off
	}
	copy(b, p.alone[off-p.aloneAt:])
	return nil
}
