package serve

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/ps/machine"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// bodies is the total size of the buffers of all open requests, over HTTP and gRPC.
var bodies atomic.Int64

// bodiesMax bounds bodies, so that many clients together cannot exhaust the memory. It is a quarter of the memory, because garbage
// may take as much again, and it always has room for the largest request.
var bodiesMax = sync.OnceValue(func() int64 {
	return min(max(machine.HeapMax()/4, RequestBytesMax*3/2), 256<<20)
})

const (
	// A buffer begins with firstBytes, and grows by the factor growth as the body arrives. So to announce a body holds little.
	firstBytes, growth = 4 << 10, 4
	// keptBytes is the size beyond which a buffer is large, and is not used again.
	keptBytes = 1 << 20
)

var (
	errTooLarge = failure{http.StatusRequestEntityTooLarge, fmt.Errorf("the request has more than %d bytes: send fewer records at a time", RequestBytesMax)}
	errTooSlow  = failure{http.StatusRequestTimeout, fmt.Errorf("the request took longer than %v to arrive", readTimeout)}
)

// share is one request's part of bodies.
type share struct{ bytes int64 }

// hold makes it so large. Large requests leave a quarter of the room to small ones.
func (s *share) hold(size int) error {
	room := bodiesMax()
	if size > keptBytes {
		room -= room / 4
	}
	more := int64(size) - s.bytes
	if bodies.Add(more) > room {
		bodies.Add(-more)
		return engine.ErrBusy
	}
	s.bytes += more
	return nil
}

func (s *share) release() {
	bodies.Add(-s.bytes)
	s.bytes = 0
}

// readAll reads a body into buf, or into a larger buffer, and holds its size. announced is the size of the body, or -1.
func (s *share) readAll(buf []byte, from io.Reader, announced int64) ([]byte, error) {
	if announced > RequestBytesMax {
		return nil, errTooLarge
	}
	if announced < 0 {
		announced = RequestBytesMax
	}
	buf = buf[:0]
	if err := s.hold(cap(buf)); err != nil {
		return buf, err
	}
	for int64(len(buf)) <= announced {
		if len(buf) == cap(buf) {
			size := min(max(growth*cap(buf), firstBytes), int(announced)+1) // a byte more, to meet the end
			if err := s.hold(size); err != nil {
				return nil, err
			}
			buf = append(make([]byte, 0, size), buf...)
		}
		n, err := from.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		if err == io.EOF && int64(len(buf)) <= announced {
			return buf, nil
		}
		if err != nil && err != io.EOF {
			return nil, err
		}
	}
	return nil, errTooLarge
}

// reusable reports whether a buffer should go back to its pool. One that is far larger than its last body should not, or small
// requests would fill the room with the buffers of large ones.
func reusable(buf []byte) bool {
	return cap(buf) <= min(keptBytes, 2*growth*max(len(buf), firstBytes))
}
