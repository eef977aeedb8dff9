package client

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/proto"
)

// The server leaves the first ping unanswered. Only if other bytes have moved meanwhile is the connection kept without a second one.
func TestAConnectionThatMovesBytesIsNotSilent(t *testing.T) {
	for load, want := range map[int]int32{0: 3, 8 * busyBytes: 1} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		r := Dial("j", run).transport.(*remote)
		l := &peer{Address: listener.Addr().String()}
		if l.conn, err = r.connect(l.Address); err != nil {
			t.Fatal(err)
		}
		old := l.conn
		var pings atomic.Int32
		g := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error {
			method, _ := grpc.Method(s.Context())
			if method == proto.ParameterServer_ShardStatus_FullMethodName && pings.Add(1) == 1 {
				if err := old.Invoke(context.Background(), "/other/Call", &proto.SubmitRequest{Spec: make([]byte, load)}, new(proto.ListReply)); err != nil {
					t.Error(err)
				}
				<-t.Context().Done()
			}
			if err := s.RecvMsg(new(proto.ListRequest)); err != nil {
				return err
			}
			return s.SendMsg(new(proto.ListReply))
		}))
		go g.Serve(listener)
		t.Cleanup(g.Stop)
		r.test(t.Context(), l, 4*time.Second)
		if got := pings.Load(); (got == 1) != (want == 1) {
			t.Errorf("beside %d bytes there were %d pings, want %d", load, got, want)
		}
		l.conn.Close()
	}
}
