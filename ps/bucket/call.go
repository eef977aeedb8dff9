package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/proto/ctxtime"
)

// pauseMax bounds the pause between two attempts, which grows from pauseMin. They are variables so that tests need not
// wait as long.
var pauseMin, pauseMax = 200 * time.Millisecond, 10 * time.Second

const (
	// stall is how long a request may move no byte before it is broken off and sent again.
	stall = 20 * time.Second
	// patience is how long a call may go on failing, or get nowhere, before it is given up.
	patience = time.Minute
	// attempts bounds how often a request is sent. As a rule patience ends first.
	attempts = 20
	// attemptsMin are always made. A store that has never answered gets no more: a wrong address, an unknown certificate
	// or missing credentials should be told at once.
	attemptsMin = 3
	// warnEvery is the least time between two warnings about one bucket.
	warnEvery = 10 * time.Second
)

// call is one operation on a store, with all the requests that it takes. The libraries repeat requests that fail. The
// call hears of each through its context (see watched), and ends that context when the store has had its time.
type call struct {
	store *Store
	what  string // such as "read s3://bucket/key"
	// ofObject says that an answer of 404 is about the object, not the bucket.
	ofObject bool
	caller   context.Context
	ctx      context.Context
	cancel   context.CancelFunc

	mu sync.Mutex
	// timer runs only while the caller waits for the store, since a slow caller is not the store's fault.
	timer   *time.Timer
	waiting bool
	// failures counts those in a row, the first of which was at since. last is the latest.
	failures int
	since    time.Time
	last     string
	// givenUp is why the call has ended its context; empty while it has not.
	givenUp string
	// down says that a request has met a store that is away, as opposed to a wrong host name or certificate.
	down atomic.Bool
}

type callKey struct{}

// callOf returns the call of a context; nil for a request of a bucket of Open.
func callOf(ctx context.Context) *call {
	c, _ := ctx.Value(callKey{}).(*call)
	return c
}

// stallOf returns how long a request of a context may stall.
func stallOf(ctx context.Context) time.Duration {
	if c := callOf(ctx); c != nil {
		return c.store.stall
	}
	return stall
}

// begin begins a call, which must be ended with cancel.
func (s *Store) begin(ctx context.Context, verb, key string, ofObject bool) *call {
	c := &call{store: s, what: verb + " " + s.root.Under(key).Name(), ofObject: ofObject, caller: ctx}
	c.ctx, c.cancel = context.WithCancel(context.WithValue(ctx, callKey{}, c))
	c.timer = time.AfterFunc(c.store.patience, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.giveUp(fmt.Sprintf("given up after %v: %s", c.store.patience, cmp.Or(c.last, "the store does not answer")))
	})
	c.timer.Stop()
	return c
}

// giveUp ends the call. mu is held.
func (c *call) giveUp(why string) {
	c.givenUp = cmp.Or(c.givenUp, why)
	c.cancel()
}

// wait runs a function of the library with the timer on. The timer also covers what sends no watched request: the
// search for credentials, and gRPC.
func (c *call) wait(do func() error) error {
	c.setWaiting(true)
	defer c.setWaiting(false)
	return do()
}

func (c *call) setWaiting(waiting bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting = waiting; waiting {
		c.timer.Reset(c.store.patience)
	} else {
		c.timer.Stop()
	}
}

// moved notes that bytes were sent or received: a large file on a slow link takes as long as it needs.
func (c *call) moved() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting {
		c.timer.Reset(c.store.patience)
	}
}

// succeeded ends a row of failures.
func (c *call) succeeded() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures, c.last = 0, ""
}

// failed notes a failure after which there may be another attempt, and gives up if there have been enough.
func (c *call) failed(why string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return // that is why it failed
	}
	now := time.Now()
	if c.failures++; c.failures == 1 {
		c.since = now
	}
	c.last = why
	if c.failures >= attemptsMin && (now.Sub(c.since) >= c.store.patience || !c.store.reached.Load()) {
		c.giveUp(fmt.Sprintf("given up after %d attempts: %s", c.failures, why))
	} else if last := c.store.warned.Load(); (last == nil || now.Sub(*last) >= warnEvery) && c.store.warned.CompareAndSwap(last, &now) {
		c.store.log.Warn("a request to the object store failed and is tried again", "request", c.what, "error", why)
	}
}

// retry is wait for what can be repeated. It tries again after the failures that a library leaves to its caller, such
// as an answer that breaks off.
func (c *call) retry(do func() error) error {
	err := c.wait(func() error {
		began, pause := time.Now(), pauseMin
		for n := 1; ; n, pause = n+1, min(2*pause, pauseMax) {
			err := do()
			if err == nil || c.ctx.Err() != nil || c.store.answer(err).status != 0 || errors.As(err, new(*Error)) {
				return err
			}
			// The call's own count does not end this: an answer that came whole is a success to it, even if it is unreadable.
			if n == attempts || n >= attemptsMin && time.Since(began) >= c.store.patience {
				return &Error{What: c.what, Why: fmt.Sprintf("given up after %d attempts: %s", n, describe(err)), outage: c.down.Load()}
			}
			if !errors.As(err, new(broken)) { // of those the call has heard
				c.failed(describe(err))
			}
			if !ctxtime.Sleep(c.ctx, pause) {
				return err
			}
		}
	})
	return c.explain(err)
}

// explain makes an *Error of a library's error.
func (c *call) explain(err error) error {
	if err == nil || errors.As(err, new(*Error)) {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e := &Error{What: c.what}
	away := c.down.Load() || c.store.reached.Load() || c.last == ""
	switch a := c.store.answer(err); {
	case c.caller.Err() != nil:
		e.Why, e.kind, e.outage = context.Cause(c.caller).Error(), c.caller.Err(), away
		if c.last != "" {
			e.Why += "; the last attempt failed: " + c.last
		}
	case c.givenUp != "":
		e.Why, e.outage = c.givenUp, away
	case a.status != 0:
		e.Why, e.kind = a.explain(c.ofObject)
		e.outage = passing[a.status] || a.status == http.StatusInsufficientStorage
	default:
		e.Why, e.outage = describe(err), c.down.Load()
	}
	return e
}
