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
	"sync"

	"github.com/fathom-train/fathom/proto/text/show"
	"github.com/fathom-train/fathom/worker/scoring/engine"
)

// exchange has the reusable buffers of one HTTP request and its response.
type exchange struct {
	body []byte
	// unread is the part of the body that the reader has not reached.
	unread bytes.Buffer
	reader reader
	inputs inputs
	answer []byte
	share
}

var exchanges = sync.Pool{New: func() any { return new(exchange) }}

// finish frees the body's room. Call it before writing the response, because a client may read slowly.
func (x *exchange) finish() {
	x.release()
	if !reusable(x.body) {
		*x = exchange{answer: x.answer} // the readers point into the body
	}
}

// close returns the exchange to the pool.
func (x *exchange) close() {
	x.finish()
	if cap(x.answer) <= keptBytes {
		exchanges.Put(x)
	}
}

// read reads the body of a request.
func (x *exchange) read(w http.ResponseWriter, r *http.Request) (err error) {
	sent := http.MaxBytesReader(w, r.Body, RequestBytesMax)
	from, size := sent, r.ContentLength
	if encoding := r.Header.Get("Content-Encoding"); encoding != "" && encoding != "identity" {
		if from, err = unpack(encoding, sent); err != nil {
			return err
		}
		size = -1
	}
	if x.body, err = x.readAll(x.body, from, size); err == nil {
		return nil
	}
	x.release()
	if errors.Is(err, engine.ErrBusy) || errors.Is(err, errTooLarge) {
		_, _ = io.Copy(io.Discard, sent) // most clients read no answer until they have sent all; the refusal holds whatever comes
	}
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return errTooLarge
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errTooSlow
	case errors.Is(err, io.ErrUnexpectedEOF):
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
