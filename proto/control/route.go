package control

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/grpc"
	pacing "google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto/ctxtime"
)

const (
	backoffMin = 50 * time.Millisecond
	backoffMax = time.Second
	// connectTimeout bounds an attempt to connect if there are other addresses to try. gRPC's 20 s would use up a call's patience.
	connectTimeout = 4 * time.Second
)

// route holds the connection to the coordinator that is believed to lead.
type route struct {
	addrs   []string
	options []grpc.DialOption

	// mu guards everything below.
	mu     sync.Mutex
	next   int    // of addrs, tried when no leader is known
	addr   string // of conn
	conn   *grpc.ClientConn
	calls  map[*grpc.ClientConn]int // under way, on conn and on those that were left
	closed bool
}

var (
	errNoAddress = errors.New("no coordinator address is given")
	errClosed    = errors.New("the coordinator client is closed")
)

func newRoute(addrs []string, options []grpc.DialOption) *route {
	base := []grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		// Members of a cluster reach each other directly.
		grpc.WithNoProxy(),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 3 * time.Second}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MessageBytesMax), grpc.MaxCallSendMsgSize(MessageBytesMax)),
	}
	if len(addrs) > 1 {
		base = append(base, grpc.WithConnectParams(grpc.ConnectParams{Backoff: pacing.DefaultConfig, MinConnectTimeout: connectTimeout}))
	}
	return &route{addrs: addrs, options: append(base, options...), calls: map[*grpc.ClientConn]int{}}
}

// get returns the connection to try now, which the caller gives back with put.
func (r *route) get() (*grpc.ClientConn, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, errClosed
	}
	if r.conn != nil {
		r.calls[r.conn]++
		return r.conn, nil
	}
	if r.addr == "" {
		if len(r.addrs) == 0 {
			return nil, errNoAddress
		}
		r.addr = r.addrs[r.next%len(r.addrs)]
		r.next++
	}
	conn, err := grpc.NewClient(r.addr, r.options...)
	if err != nil {
		addr := r.addr
		r.addr = ""
		return nil, fmt.Errorf("dial coordinator %s: %w", addr, err)
	}
	r.conn, r.calls[conn] = conn, 1
	return conn, nil
}

// put ends a call. The last one on a connection that was left closes it.
func (r *route) put(conn *grpc.ClientConn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.calls[conn]--; r.calls[conn] > 0 {
		return
	}
	delete(r.calls, conn)
	if conn != r.conn {
		conn.Close()
	}
}

// leave gives up a connection that did not serve, in favour of the leader the
// refusal names or else the next address, unless another goroutine has moved on
// already.
func (r *route) leave(from *grpc.ClientConn, refusal metadata.MD) {
	r.mu.Lock()
	defer r.mu.Unlock()
	// A coordinator that refuses still answers, and may have taken the calls of others.
	if !refused(refusal) || r.calls[from] == 0 {
		from.Close()
	}
	// The connection is dialled afresh even when the address stays: gRPC's own
	// back-off grows far beyond ours.
	if r.conn == from {
		r.conn, r.addr = nil, leaderIn(refusal)
	}
}

func (r *route) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	for left := range r.calls {
		if left != r.conn {
			left.Close()
		}
	}
	if r.conn == nil {
		return nil
	}
	err := r.conn.Close()
	r.conn = nil
	return err
}

// leaderIn returns the leader a refusal names, or "".
func leaderIn(trailer metadata.MD) string {
	if v := trailer.Get(LeaderTrailer); len(v) > 0 {
		return v[0]
	}
	return ""
}

// refused reports whether a coordinator answered that it does not lead, so that
// the call certainly had no effect.
func refused(trailer metadata.MD) bool { return len(trailer.Get(LeaderTrailer)) > 0 }

// passing reports whether an error is of the connection or of a coordinator that
// does not lead, and not the answer to the question.
func passing(err error) bool {
	switch status.Code(err) {
	case codes.Unavailable, codes.Canceled, codes.DeadlineExceeded, codes.Aborted:
		return true
	}
	return false
}

// final reports whether an error is the answer to what was sent, so that sending it again
// would end no better. A message that is too large is refused as exhausted resources.
func final(err error) bool {
	switch status.Code(err) {
	case codes.InvalidArgument, codes.ResourceExhausted, codes.PermissionDenied, codes.Unimplemented:
		return true
	}
	return false
}

// backoff paces attempts: each wait is a quarter longer than the one before, so that an attempt
// comes soon after a coordinator serves, with jitter, so that not everyone comes at once.
type backoff struct{ wait time.Duration }

func (b *backoff) reset() { b.wait = 0 }

// sleep waits before the next attempt; it returns early when ctx ends.
func (b *backoff) sleep(ctx context.Context) {
	b.wait = min(max(b.wait*5/4, backoffMin), backoffMax)
	ctxtime.Sleep(ctx, b.wait/2+rand.N(b.wait/2))
}
