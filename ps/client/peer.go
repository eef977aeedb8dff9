package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/ctxtime"
	"github.com/fathom-train/fathom/ps/frame"
)

const (
	// quietMax is how long a connection in use may bring no answer before it is tested. A call may rightly wait for
	// other workers, and gRPC's own pings come after 10 s at the earliest.
	quietMax = 500 * time.Millisecond
	// pingPatience is how long that test waits at first. It doubles whenever a connection is replaced soon after the last,
	// because a crowded one may just be slow.
	pingPatience = time.Second
	// connectTimeout bounds making a connection.
	connectTimeout = 2 * time.Second
)

// reconnect bounds the pauses between attempts to connect: a restarted server
// must be found again at once.
var reconnect = backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second}

// peer is a server, with the connection to it. The mutex of remote guards it.
type peer struct {
	Member
	stop context.CancelFunc // ends watch
	conn *connection
	// shard is the one that was last asked for.
	shard uint32
	// calls are under way. Since watch has last looked, one has begun if asked is set, and one was answered if answered is.
	calls           int
	asked, answered bool
	// unreachable says that neither this connection nor a new one has worked.
	unreachable bool
}

// Unreachable names the servers to which no connection can be made.
func (c *Client) Unreachable() (nodes []string) {
	r, ok := c.transport.(*remote)
	if !ok {
		return nil
	}
	for _, route := range c.current() {
		for _, m := range route.Members {
			if r.unreachable(m) && !slices.Contains(nodes, m.Node) {
				nodes = append(nodes, m.Node)
			}
		}
	}
	return nodes
}

func (r *remote) unreachable(m Member) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.peers[m.Address]
	return l != nil && l.unreachable
}

// begin returns the connection for a call, after which end must be called.
func (r *remote) begin(ctx context.Context, m Member, shard uint32) (*peer, *grpc.ClientConn, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ctx.Err() != nil { // the slower half of a pull may begin after Close
		return nil, nil, ctx.Err()
	}
	l := r.peers[m.Address]
	if l == nil {
		conn, err := r.connect(m.Address)
		if err != nil {
			return nil, nil, err
		}
		ctx, stop := context.WithCancel(context.Background())
		l = &peer{Member: m, conn: conn, stop: stop}
		r.peers[m.Address] = l
		go r.watch(ctx, l)
	}
	l.calls++
	l.asked = true
	l.shard = shard
	return l, l.conn.ClientConn, nil
}

// end notes how a call has ended. One that its caller has given up says nothing about the server.
func (r *remote) end(l *peer, err error, givenUp bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l.calls--
	if err == nil || !givenUp && isAnswer(err) {
		l.answered = true
		l.unreachable = false
	}
}

// isAnswer reports whether the outcome of a call has come from the server.
func isAnswer(err error) bool {
	code := status.Code(err)
	return refusalOf(err) != nil || code != codes.Unavailable && code != codes.DeadlineExceeded && code != codes.Canceled
}

// watch tests a link whenever it is in doubt, until ctx ends.
func (r *remote) watch(ctx context.Context, l *peer) {
	patience := pingPatience
	var replaced time.Time
	for ctxtime.Sleep(ctx, quietMax) {
		r.mu.Lock()
		doubted := !l.answered && (l.asked || l.calls > 0 || l.unreachable)
		l.asked = false
		l.answered = false
		r.mu.Unlock()
		if time.Since(replaced) > time.Minute {
			patience = pingPatience
		}
		if doubted && r.test(ctx, l, patience) {
			patience = min(2*patience, attemptTimeout)
			replaced = time.Now()
		}
	}
}

// test pings a server, and replaces the connection if only a new one answers: a gateway may have forgotten the old one, or the
// server's name may have another address. It reports whether it has given up a connection that was silent, and not broken.
func (r *remote) test(ctx context.Context, l *peer, patience time.Duration) (silent bool) {
	r.mu.Lock()
	old := l.conn
	request := &proto.ShardStatusRequest{Job: r.job, Run: r.client.run, Shard: l.shard}
	r.mu.Unlock()
	ping := func(conn *connection, limit time.Duration) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		before := conn.moved()
		err := conn.Invoke(ctx, proto.ParameterServer_ShardStatus_FullMethodName, request, new(proto.ShardStatusReply))
		if status.Code(err) == codes.DeadlineExceeded && conn.moved() > before+busyBytes {
			return nil // the ping waits behind a large message
		}
		return err
	}
	err := ping(old, patience)
	if !isAnswer(err) {
		fresh, failed := r.connect(l.Address)
		if failed != nil {
			return false // the same call has made the old connection
		}
		unused := fresh
		err = ping(fresh, 2*connectTimeout)
		if isAnswer(err) {
			again := ping(old, patience/4) // the server itself may have been busy
			silent = status.Code(again) == codes.DeadlineExceeded
			r.mu.Lock()
			if !isAnswer(again) && ctx.Err() == nil {
				l.conn = fresh
				unused = old
			}
			r.mu.Unlock()
		}
		_ = unused.Close() // calls under way are made again
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	l.unreachable = !isAnswer(err) && status.Code(err) == codes.Unavailable
	for call := range r.asking {
		if l.unreachable && call.node == l.Node {
			call.cancel() // the other replicas may know of a new leader
			r.leaders[call.shard] = call.place + 1
		}
	}
	return silent
}

func (r *remote) connect(address string) (_ *connection, err error) {
	c := new(connection)
	options := []grpc.DialOption{
		grpc.WithContextDialer(c.dial),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		// Members of a cluster reach each other directly.
		grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(
			grpc.ForceCodecV2(frame.Codec{}),
			grpc.MaxCallRecvMsgSize(frame.MaxReply),
			grpc.MaxCallSendMsgSize(frame.MaxMessage)),
		experimental.WithBufferPool(frame.Pool),
		grpc.WithInitialWindowSize(16 << 20),
		grpc.WithInitialConnWindowSize(32 << 20),
		grpc.WithReadBufferSize(frame.ReadBuffer),
		grpc.WithWriteBufferSize(frame.WriteBuffer),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: connectTimeout, Backoff: reconnect}),
	}
	c.ClientConn, err = grpc.NewClient(address, append(options, r.options...)...)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", address, err)
	}
	return c, nil
}

func (r *remote) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var errs []error
	for _, l := range r.peers {
		l.stop()
		errs = append(errs, l.conn.Close())
	}
	clear(r.peers)
	return errors.Join(errs...)
}
