package client

import (
	"context"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
)

const (
	// attemptTimeout bounds one attempt, beside what its answer takes at slowestBytes a
	// second. One that got no answer is made again with the same bytes, on another
	// member if need be.
	attemptTimeout = 15 * time.Second
	slowestBytes   = 1 << 20
)

// Dial returns a client of the servers named by the routes that SetRoutes
// gives it; connections are made when they are first needed. The options are
// added to those of every connection.
func Dial(job string, run uint64, options ...grpc.DialOption) *Client {
	r := &remote{job: job, options: options, peers: map[string]*peer{}, leaders: map[int]int{}, reading: map[int]*readers{}, asking: map[*leaderCall]bool{}}
	c := &Client{run: run, transport: r}
	r.client = c
	return c
}

// SetRoutes replaces what the client knows of the shards. It may be called at
// any time; calls under way use the new routes at their next attempt. The
// shards must be the same in number and ranges as before.
func (c *Client) SetRoutes(routes []Route) {
	c.mu.Lock()
	c.routes = routes
	c.mu.Unlock()
	if r, ok := c.transport.(*remote); ok {
		r.adopt(routes)
	}
}

// Close ends all connections.
func (c *Client) Close() error {
	if r, ok := c.transport.(*remote); ok {
		return r.close()
	}
	return nil
}

// remote reaches the shards over gRPC.
type remote struct {
	client  *Client
	job     string
	options []grpc.DialOption

	// mu guards the fields below.
	mu    sync.Mutex
	peers map[string]*peer // by address
	// leaders is the member to try first, by shard: its place among the members.
	leaders map[int]int
	reading map[int]*readers // by shard
	asking  map[*leaderCall]bool
}

// leaderCall is a call to a shard's leader that is under way.
type leaderCall struct {
	shard  int
	place  int // among its members
	node   string
	cancel context.CancelFunc
}

func (r *remote) adopt(routes []Route) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for call := range r.asking { // a leader that has been replaced may never answer
		if leader := routes[call.shard].Leader; leader != "" && leader != call.node {
			call.cancel()
		}
	}
	for i, route := range routes {
		for m, member := range route.Members {
			if route.Leader != "" && member.Node == route.Leader {
				r.leaders[i] = m
			}
		}
	}
}

func (r *remote) push(ctx context.Context, i int, parts [][]byte, whole bool) (kept bool, err error) {
	const method = proto.ParameterServer_Push_FullMethodName
	sent := 0
	return false, r.retry(ctx, i, method, func() error {
		for ; sent < len(parts); sent++ {
			if err := r.ask(ctx, i, method, &proto.Frame{Body: parts[sent]}, new(proto.Frame)); err != nil {
				if whole {
					sent = 0
				}
				return err
			}
		}
		return nil
	})
}

// version asks the members in turn until one knows; any replica's answer is a
// version the shard has reached.
func (r *remote) version(ctx context.Context, i int) (uint64, error) {
	req := &proto.ShardStatusRequest{Job: r.job, Run: r.client.run, Shard: uint32(r.client.current()[i].Shard)}
	var reply proto.ShardStatusReply
	if err := r.call(ctx, i, proto.ParameterServer_ShardStatus_FullMethodName, req, &reply); err != nil {
		return 0, err
	}
	return reply.GetVersion(), nil
}

// call sends one request to a shard's leader until it is answered, ctx ends, or
// the answer is one that no retry changes.
func (r *remote) call(ctx context.Context, i int, method string, req, reply any) error {
	return r.retry(ctx, i, method, func() error { return r.ask(ctx, i, method, req, reply) })
}

// ask sends one request to a shard's leader, as far as it is known.
func (r *remote) ask(ctx context.Context, i int, method string, req, reply any) error {
	route, err := r.route(i)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.mu.Lock()
	place := r.leaders[i] % len(route.Members)
	call := &leaderCall{i, place, route.Members[place].Node, cancel}
	r.asking[call] = true
	r.mu.Unlock()
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.asking, call)
	}()
	return r.invoke(ctx, route, i, place, method, req, reply, attemptTimeout)
}

func (r *remote) route(i int) (Route, error) {
	route := r.client.current()[i]
	if len(route.Members) == 0 {
		return route, fmt.Errorf("shard %d has no members yet", route.Shard)
	}
	return route, nil
}

// invoke sends one request to one member, which has so long to answer.
func (r *remote) invoke(ctx context.Context, route Route, i, place int, method string, req, reply any, limit time.Duration) error {
	l, conn, err := r.begin(ctx, route.Members[place], uint32(route.Shard))
	if err != nil {
		return err
	}
	attempt, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err = conn.Invoke(attempt, method, req, reply)
	r.end(l, err, ctx.Err() != nil)
	if err == nil || ctx.Err() != nil { // a call that was given up says nothing about the member
		return err
	}
	return r.judge(route, i, place, err)
}

// judge turns a failed answer into what to do next: it points the shard at
// another member, or marks the error as final.
func (r *remote) judge(route Route, i, place int, err error) error {
	refusal := refusalOf(err)
	switch refusal.GetReason() {
	case proto.Reason_REASON_VERSION_GONE:
		return &GoneError{Shard: route.Shard, Version: refusal.GetVersion()}
	case proto.Reason_REASON_INVALID, proto.Reason_REASON_STEP_AHEAD, proto.Reason_REASON_MEMORY:
		return fmt.Errorf("%w by %s: %w", errRefused, route.Members[place].Node, err)
	case proto.Reason_REASON_OVERLOADED, proto.Reason_REASON_NOT_READY:
		return err // the same member, after a pause
	case proto.Reason_REASON_UNSPECIFIED:
		if finalAnswer(err) {
			return fmt.Errorf("%w by %s: %w", errRefused, route.Members[place].Node, err)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.leaders[i]%len(route.Members) == place {
		r.leaders[i] = (place + 1) % len(route.Members)
	}
	for m, member := range route.Members {
		if refusal.GetLeaderNode() != "" && member.Node == refusal.GetLeaderNode() {
			r.leaders[i] = m
		}
	}
	return err
}

// refusalOf returns the detail a server gave with its error, or nil.
func refusalOf(err error) *proto.Refusal {
	s, ok := status.FromError(err)
	if !ok || s.Code() == codes.OK {
		return nil
	}
	for _, d := range s.Details() {
		if refusal, ok := d.(*proto.Refusal); ok {
			return refusal
		}
	}
	return nil
}
