package client

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/status"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/frame"
)

// A refusal ends a call, whoever refuses: a role that may not, or gRPC.
// Fault N19: a refusal that no retry changes.
func TestRefusalEndsACall(t *testing.T) {
	for _, refusal := range []error{
		status.Error(codes.PermissionDenied, "viewer may not call Scan"),
		status.Error(codes.Unauthenticated, "the connection is not secured"),
		status.Error(codes.Unimplemented, "unknown method"),
		status.Error(codes.ResourceExhausted, "trying to send message larger than max (68000000 vs. 67108864)"),
	} {
		m := &server{script: func() error { return refusal }}
		_, err := serve(t, 1, m).Version(t.Context())
		if !errors.Is(err, errRefused) || !strings.Contains(err.Error(), status.Convert(refusal).Message()) || m.calls.Load() != 1 {
			t.Errorf("%v after %d calls, want %v after one", err, m.calls.Load(), refusal)
		}
	}
}

func TestCallsThatGetNoAnswerAreTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Dial("job", 1)
		c.SetRoutes([]Route{{Shard: 3}})
		r := c.transport.(*remote)
		said := map[string]bool{}
		try := func(answers ...error) (tries int, err error) {
			err = r.retry(t.Context(), 0, proto.ParameterServer_Push_FullMethodName, func() error {
				time.Sleep(time.Second)
				said[c.Waiting()] = true
				tries++
				if tries > len(answers) {
					return nil
				}
				return answers[tries-1]
			})
			return tries, err
		}
		down := status.Error(codes.Unavailable, "connection refused")
		if _, err := try(down, down); err != nil {
			t.Error(err)
		}
		if len(said) != 1 || !said[""] {
			t.Errorf("it was told that %v within %v", said, troubleAfter)
		}
		if _, err := try(down, down, down, down, down, down); err != nil {
			t.Error(err)
		}
		if want := "push to shard 3 for 5s: connection refused"; !said[want] {
			t.Errorf("it was told that %v, not %q", said, want)
		}
		if w := c.Waiting(); w != "" {
			t.Errorf("an answered call waits: %q", w)
		}
		clear(said)
		early := refuse(codes.Unavailable, &proto.Refusal{Reason: proto.Reason_REASON_NOT_READY})
		if _, err := try(early, early, early, early, early, early); err != nil || len(said) != 1 || !said[""] {
			t.Errorf("%v; of a shard that waits for workers it was told that %v", err, said)
		}
		c.EndAfter(4 * time.Second)
		if n, err := try(down, down, down, down, down, down, down, down); !errors.Is(err, down) || n != 5 {
			t.Errorf("%v after %d attempts, want the last answer after 5", err, n)
		}
	})
}

// moving resolves a name once, as DNS does for half a minute.
type moving struct{ to atomic.Pointer[string] }

func (m *moving) Scheme() string                        { return "moving" }
func (m *moving) ResolveNow(resolver.ResolveNowOptions) {}
func (m *moving) Close()                                {}

func (m *moving) Build(_ resolver.Target, c resolver.ClientConn, _ resolver.BuildOptions) (resolver.Resolver, error) {
	return m, c.UpdateState(resolver.State{Addresses: []resolver.Address{{Addr: *m.to.Load()}}})
}

// A pod that is recreated has its name and another address.
// Fault N16: a server returns at another address.
func TestServerIsFoundAtAnotherAddress(t *testing.T) {
	s, routes := states(t, 1)
	start := func() (stop func(), address string) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		g := grpc.NewServer(grpc.ForceServerCodecV2(frame.Codec{}))
		proto.RegisterParameterServerServer(g, &server{local: NewLocal(run, routes, s).transport.(*local)})
		go g.Serve(l)
		t.Cleanup(g.Stop)
		return g.Stop, l.Addr().String()
	}
	names := new(moving)
	stop, address := start()
	names.to.Store(&address)
	c := Dial("j", run, grpc.WithResolvers(names))
	defer c.Close()
	routes[0].Members = []Member{{Node: "ps-0", Address: "moving:///ps-0"}}
	c.SetRoutes(routes)
	if _, err := c.Version(t.Context()); err != nil {
		t.Fatal(err)
	}
	stop()
	_, address = start()
	names.to.Store(&address)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if _, err := c.Version(ctx); err != nil {
		t.Errorf("the server is not reached at its new address: %v", err)
	}
}

// Fault N17: a proxy in the environment.
func TestServersAreReachedWithoutAProxy(t *testing.T) {
	c := Dial("job", 1)
	defer c.Close()
	// A proxy is asked for every address but those of the loopback, and this one is none of them.
	here, err := net.Listen("tcp4", "0.0.0.0:0")
	if err != nil {
		t.Fatal(err)
	}
	defer here.Close()
	go func() {
		for conn, err := here.Accept(); err == nil; conn, err = here.Accept() {
			conn.Close()
		}
	}()
	conn, err := c.transport.(*remote).connect(here.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	before := asked.Load()
	err = conn.Invoke(ctx, proto.ParameterServer_ShardStatus_FullMethodName, &proto.ShardStatusRequest{}, new(proto.ShardStatusReply))
	if err == nil || asked.Load() != before {
		t.Errorf("the proxy was asked %d times for a server (%v)", asked.Load()-before, err)
	}
}
