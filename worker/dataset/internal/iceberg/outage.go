package iceberg

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/ps/bucket"
)

// A request to a catalog is repeated as one to an object store is. When it is given up, the job's own wait begins.
const (
	requestTimeout = 30 * time.Second
	// patience is how long a request may go on failing.
	patience = time.Minute
	// attemptsUnreached are all that a catalog gets which has never answered, so that a wrong address is told at once.
	attemptsUnreached = 3
	// The pause between two attempts doubles from pauseMin to pauseMax.
	pauseMin, pauseMax = 200 * time.Millisecond, 10 * time.Second
	// retryAfterMax bounds the pause that the header Retry-After can demand.
	retryAfterMax = 5 * time.Minute
)

// Outage is a failure to reach a catalog or the server of its tokens, which may pass.
type Outage struct {
	error
	// Misaddressed says that the host's name, scheme or certificate is the cause, and that the catalog has never answered.
	Misaddressed bool
}

// contact is what the process has learned from its requests to a catalog.
type contact struct {
	// reached says that the catalog has answered, be it with an error.
	reached atomic.Bool
	// retryAt is the end of the last pause that the catalog has asked for, or nil.
	retryAt atomic.Pointer[time.Time]
}

// contacts has a *contact for the address of each catalog in the environment.
var contacts sync.Map

func contactWith(address string) *contact {
	known, _ := contacts.LoadOrStore(address, new(contact))
	return known.(*contact)
}

// passes reports whether a request that has got a status may succeed later.
func passes(status int) bool {
	return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
}

// busy returns the outage of an answer whose status passes, and notes the pause that the answer asks for.
func (c *Catalog) busy(answer *http.Response, message string) Outage {
	c.contact.reached.Store(true)
	if pause := retryAfter(answer.Header.Get("Retry-After")); pause > 0 {
		c.contact.retryAt.Store(new(time.Now().Add(pause)))
	}
	return Outage{error: errors.New(message)}
}

// retryAfter reads the header of that name, which has seconds or a date. It returns 0 for any other text.
func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, retryAfterMax)
	}
	if at, err := http.ParseTime(header); err == nil {
		return min(time.Until(at), retryAfterMax)
	}
	return 0
}

// unreachable returns the outage of a request that has got no answer.
func (c *Catalog) unreachable(err error) Outage {
	return Outage{err, bucket.Misaddressed(err) && !c.contact.reached.Load()}
}

// get decodes the answer at an address, and tries again in an outage. advice is for an address that is not found.
func (c *Catalog) get(ctx context.Context, address string, into any, advice string) error {
	began, pause := time.Now(), time.Duration(0)
	for attempt := 1; ; attempt++ {
		wait := pause
		if at := c.contact.retryAt.Load(); at != nil {
			wait = max(wait, time.Until(*at))
		}
		if !ctxtime.Sleep(ctx, wait) {
			return Outage{error: context.Cause(ctx)}
		}
		err := c.getOnce(ctx, address, into, advice)
		givenUp := time.Since(began) >= patience || attempt >= attemptsUnreached && !c.contact.reached.Load()
		if givenUp || ctx.Err() != nil || !errors.As(err, new(Outage)) {
			return err
		}
		if attempt == 1 {
			c.log.Warn("a request to the catalog failed and is tried again", "request", address, "error", err)
		}
		pause = min(max(2*pause, pauseMin), pauseMax)
	}
}
