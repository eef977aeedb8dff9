package serve

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// exchange has the reusable buffers of one HTTP request and its response.
type exchange struct {
	body bytes.Buffer
	// unread is the part of the body that the reader has not reached.
	unread bytes.Buffer
	reader reader
	inputs inputs
	answer []byte
	share
}

var exchanges = sync.Pool{New: func() any { return new(exchange) }}

// bodies is the total size of all open requests, over HTTP and gRPC. It is limited to bodiesMax, so that many
// clients together cannot exhaust the memory.
var bodies atomic.Int64

const bodiesMax = 512 << 20

// share is one request's part of bodies.
type share struct{ bytes int64 }

// hold adds n bytes.
func (s *share) hold(n int64) error {
	s.bytes += n
	if bodies.Add(n) > bodiesMax {
		return engine.ErrBusy
	}
	return nil
}

// release returns the bytes. Call it before writing the response, because a client may read slowly.
func (s *share) release() {
	bodies.Add(-s.bytes)
	s.bytes = 0
}

// close returns the exchange to the pool.
func (x *exchange) close() {
	x.release()
	exchanges.Put(x)
}

// holding charges the bytes that it reads to a share.
type holding struct {
	from io.Reader
	by   *share
}

func (h holding) Read(b []byte) (int, error) {
	n, err := h.from.Read(b)
	if full := h.by.hold(int64(n)); full != nil {
		return n, full
	}
	return n, err
}

// read reads the body of a request.
func (x *exchange) read(w http.ResponseWriter, r *http.Request) error {
	x.body.Reset()
	from := http.MaxBytesReader(w, r.Body, RequestBytesMax)
	if encoding := r.Header.Get("Content-Encoding"); encoding != "" && encoding != "identity" {
		unpacked, err := unpack(encoding, from)
		if err != nil {
			return err
		}
		from = http.MaxBytesReader(w, unpacked, RequestBytesMax)
	}
	x.body.Grow(int(min(max(r.ContentLength, 0), 1<<20)) + bytes.MinRead)
	_, err := x.body.ReadFrom(holding{from, &x.share})
	if large := new(http.MaxBytesError); errors.As(err, &large) {
		return failure{http.StatusRequestEntityTooLarge, errors.New("the request has more than " + strconv.Itoa(RequestBytesMax) + " bytes: send fewer records at a time")}
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return failure{http.StatusRequestTimeout, fmt.Errorf("the request took longer than %v to arrive", readTimeout)}
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the request body is truncated")
	}
	return err
}

// unpack reads a body that is compressed.
func unpack(encoding string, body io.Reader) (unpacked io.ReadCloser, err error) {
	switch encoding {
	case "gzip":
		unpacked, err = gzip.NewReader(body)
	case "deflate":
		unpacked, err = zlib.NewReader(body)
	default:
		return nil, failure{http.StatusUnsupportedMediaType, fmt.Errorf("Content-Encoding is %q: send gzip, deflate, or the request as it is", show.Clip(encoding, 40))}
	}
	if err != nil {
		return nil, fmt.Errorf("the request is not valid %s: %w", encoding, err)
	}
	return unpacked, nil
}
