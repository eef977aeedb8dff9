package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/ctxtime"
)

const (
	backoffMin = 2 * time.Millisecond
	backoffMax = 100 * time.Millisecond
	// troubleAfter is how long a call is made again before people are told: an
	// election, or a server that is started again, is over by then.
	troubleAfter = 3 * time.Second
)

// errRefused marks an answer that trying again cannot change.
var errRefused = errors.New("refused")

// finalCodes are refusals that no retry changes, whoever makes them: of the role, of
// the certificate, of the call.
var finalCodes = []codes.Code{codes.PermissionDenied, codes.Unauthenticated, codes.Unimplemented}

// final reports whether no retry changes the answer.
func final(err error) bool { return errors.Is(err, ErrVersionGone) || errors.Is(err, errRefused) }

// finalAnswer reports whether a server without more to say, or gRPC itself, refused for
// good.
func finalAnswer(err error) bool {
	s := status.Convert(err)
	// gRPC's own bound on a message: nothing is sent, or nothing of it is looked at.
	tooLarge := s.Code() == codes.ResourceExhausted && strings.Contains(s.Message(), "larger than max")
	return tooLarge || slices.Contains(finalCodes, s.Code())
}

// attempts are the calls that are made again and again.
type attempts struct {
	mu sync.Mutex // guards what follows, and the fields of the calls
	// limit is how long a call may go without an answer; 0: as long as it takes.
	limit time.Duration
	calls map[*attempt]struct{}
}

type attempt struct {
	what  string
	since time.Time
	last  error
}

// EndAfter bounds how long a call is made again without an answer. Without it a call
// ends with its context, as a worker's must, which goes on when the servers are back.
func (c *Client) EndAfter(limit time.Duration) {
	c.attempts.mu.Lock()
	defer c.attempts.mu.Unlock()
	c.attempts.limit = limit
}

// Waiting reports what has been refused for some seconds, or not been answered, and with
// which words; empty: nothing. A shard that has not reached a version yet waits for
// workers and does not count.
func (c *Client) Waiting() string {
	c.attempts.mu.Lock()
	defer c.attempts.mu.Unlock()
	var oldest *attempt
	for a := range c.attempts.calls {
		if oldest == nil || a.since.Before(oldest.since) {
			oldest = a
		}
	}
	if oldest == nil || time.Since(oldest.since) < troubleAfter {
		return ""
	}
	return fmt.Sprintf("%s for %s: %s", oldest.what, time.Since(oldest.since).Round(time.Second), reasonOf(oldest.last))
}

// reasonOf is what people need to know of an error.
func reasonOf(err error) string {
	if s, ok := status.FromError(err); ok {
		return s.Message()
	}
	return err.Error()
}

// failed notes an attempt; the first of a call has no a. It returns an error when there
// shall be no other.
func (s *attempts) failed(a *attempt, what string, err error) (*attempt, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if refusalOf(err).GetReason() == proto.Reason_REASON_NOT_READY {
		delete(s.calls, a) // a nil is not in it
		return nil, nil
	}
	if a == nil {
		a = &attempt{what: what, since: time.Now()}
		if s.calls == nil {
			s.calls = map[*attempt]struct{}{}
		}
		s.calls[a] = struct{}{}
	}
	a.last = err
	if took := time.Since(a.since); s.limit > 0 && took >= s.limit {
		return a, fmt.Errorf("%s: no answer in %s: %w", what, took.Round(time.Second), err)
	}
	return a, nil
}

func (s *attempts) ended(a *attempt) {
	if a == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.calls, a)
}

// retry makes attempts, with pauses that grow, until one succeeds, ctx ends, or
// the answer is final.
func (r *remote) retry(ctx context.Context, i int, method string, try func() error) error {
	var under *attempt
	defer func() { r.client.attempts.ended(under) }()
	for wait := backoffMin; ; wait = min(2*wait, backoffMax) {
		err := try()
		if err == nil || final(err) {
			return err
		}
		var end error
		if under, end = r.client.attempts.failed(under, r.callOf(i, method), err); end != nil {
			return end
		}
		pause := wait/2 + rand.N(wait)
		if !ctxtime.Sleep(ctx, pause) {
			return fmt.Errorf("%w (last answer: %v)", ctx.Err(), err)
		}
	}
}

// callOf names a call to people.
func (r *remote) callOf(i int, method string) string {
	return fmt.Sprintf("%s to shard %d", strings.ToLower(path.Base(method)), r.client.current()[i].Shard)
}
