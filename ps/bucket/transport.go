package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"
)

// tune sets up a transport for a store, and returns it.
func tune(t *http.Transport) *http.Transport {
	t.DisableCompression = true // sizes and offsets are those of the stored bytes
	t.MaxIdleConnsPerHost = 64
	// Without pings every new attempt would go to the same dead connection of HTTP/2.
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: stall / 2, PingTimeout: stall / 2}
	return t
}

// passing are the statuses after which a request is sent again.
var passing = map[int]bool{http.StatusRequestTimeout: true, http.StatusTooManyRequests: true, http.StatusInternalServerError: true,
	http.StatusBadGateway: true, http.StatusServiceUnavailable: true, http.StatusGatewayTimeout: true}

// watched is the HTTP client of all three libraries. It breaks off requests that stall, so that the library sends them
// again, and tells the call to which a request belongs how it went.
type watched func(*http.Request) (*http.Response, error)

// Do is how the libraries of AWS and Azure send a request.
func (send watched) Do(r *http.Request) (*http.Response, error) { return send.RoundTrip(r) }

// RoundTrip implements http.RoundTripper.
func (send watched) RoundTrip(r *http.Request) (*http.Response, error) {
	x := &exchange{call: callOf(r.Context()), stall: stallOf(r.Context())}
	x.ctx, x.cancel = context.WithCancelCause(r.Context())
	x.timer = time.AfterFunc(x.stall, func() { x.cancel(stalled{x.stall}) })
	r = r.WithContext(x.ctx)
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = &requestBody{r.Body, x}
	}
	response, err := send(r)
	x.answered.Store(true)
	x.timer.Stop()
	if err != nil {
		defer x.cancel(nil)
		return nil, x.broke(err)
	}
	status := response.StatusCode
	x.failed = passing[status]
	if x.call != nil {
		x.call.store.reached.Store(true)
		if x.failed {
			x.call.failed(fmt.Sprintf("the store answers %v", answer{status: status}))
		}
	}
	response.Body = &responseBody{response.Body, x}
	return response, nil
}

// exchange is one request and its response.
type exchange struct {
	call     *call // nil for a bucket of Open
	ctx      context.Context
	cancel   context.CancelCauseFunc
	stall    time.Duration
	timer    *time.Timer
	answered atomic.Bool
	failed   bool
}

// broke tells the call of a failed connection, and returns the error for the library.
func (x *exchange) broke(err error) error {
	if u := new(url.Error); errors.As(err, &u) {
		err = u.Err // the call says what was asked for
	}
	if cause := context.Cause(x.ctx); errors.As(cause, new(stalled)) {
		err = cause
	} else if cause != nil {
		return err // the call is over
	}
	x.failed = true
	if x.call != nil {
		x.call.down.Store(!Misaddressed(err))
		x.call.failed(describe(err))
	}
	return broken{err}
}

// stalled is the error of a request that moved no byte for so long.
type stalled struct{ time.Duration }

func (s stalled) Error() string { return fmt.Sprintf("nothing came for %v", s.Duration) }

// broken is a failure on the way to the store, of which the call has heard. Its methods make the libraries of AWS and
// Google try again; that of Azure always does. It hides what it wraps: an answer of a server of tokens is not the store's.
type broken struct{ error }

func (broken) RetryableError() bool { return true }
func (broken) Temporary() bool      { return true }

type requestBody struct {
	io.ReadCloser
	*exchange
}

func (b *requestBody) Read(p []byte) (int, error) {
	if !b.answered.Load() {
		b.timer.Reset(b.stall)
	}
	if b.call != nil {
		b.call.moved()
	}
	return b.ReadCloser.Read(p)
}

type responseBody struct {
	io.ReadCloser
	*exchange
}

func (b *responseBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.stall)
	n, err := b.ReadCloser.Read(p)
	b.timer.Stop()
	if n > 0 && !b.failed && b.call != nil {
		b.call.moved()
	}
	if err != nil && err != io.EOF {
		err = b.broke(err)
	}
	return n, err
}

func (b *responseBody) Close() error {
	defer b.cancel(nil)
	if !b.failed && b.call != nil && b.ctx.Err() == nil {
		b.call.succeeded()
	}
	return b.ReadCloser.Close()
}
