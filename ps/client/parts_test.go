package client

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"github.com/fathom-train/fathom/compute/optim"
	"github.com/fathom-train/fathom/compute/random"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/frame"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/table"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// What one shard gets and gives in a step may be larger than a message: it goes in
// several, and the shard sees one push.
// Fault N18: a push or pull larger than a message.
func TestLargePushAndPullGoInParts(t *testing.T) {
	// On a real clock, a busy machine could make the client send a part again, which would spoil the counts.
	synctest.Test(t, pushAndPullInParts)
}

func pushAndPullInParts(t *testing.T) {
	const wide, rows, size = 1024, 9000, 1 << 20 // 37 MB of rows, 4 MB of a tensor
	sgd := optim.Config{Name: "sgd", LearningRate: 1}
	schema, err := fsm.MarshalSchema(fsm.Schema{Job: "j", Run: run, Lanes: 1, PreImages: 1,
		Tables: []table.Schema{{Name: "rows", Columns: []table.Column{{Name: "embedding", Width: wide, Init: random.Init{Kind: "constant"}, Optimizer: sgd}}}},
		Dense:  []fsm.DenseTensor{{Name: "d", Size: size, Init: random.Init{Kind: "constant"}, Optimizer: sgd}}})
	if err != nil {
		t.Fatal(err)
	}
	state := fsm.New()
	t.Cleanup(state.Close)
	if r := state.Apply(1, wire.AppendConfigure(nil, schema)); r.Err != nil {
		t.Fatal(r.Err)
	}
	routes := []Route{{Range: shard.Even(1).Shards[0].Range, Dense: []uint16{0}}}
	var pulls atomic.Int64
	s := &server{local: NewLocal(run, routes, []*fsm.State{state}).transport.(*local),
		pulls: func(context.Context) error { pulls.Add(1); return nil }}
	l := bufconn.Listen(1 << 20)
	const most = pushPart + 1<<20
	g := grpc.NewServer(grpc.ForceServerCodecV2(frame.Codec{}), grpc.MaxRecvMsgSize(most), grpc.MaxSendMsgSize(frame.MaxReply))
	proto.RegisterParameterServerServer(g, s)
	go g.Serve(l)
	t.Cleanup(g.Stop)
	c := Dial("j", run, grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }))
	t.Cleanup(func() { c.Close() })
	routes[0].Members = []Member{{Node: "ps-0", Address: "passthrough:///ps-0"}}
	c.SetRoutes(routes)

	keys, counts := make([]shard.Key, rows), make([]uint32, rows)
	for i := range keys {
		keys[i], counts[i] = shard.Key(i)<<40, 1
	}
	gradient := func(n int) []float32 {
		v := make([]float32, n)
		for i := range v {
			v[i] = float32(i % 1021)
		}
		return v
	}
	grads := &Gradients{Rows: []RowGradients{{Width: wide, Keys: keys, Counts: counts, Values: gradient(rows * wide)}}, Dense: [][]float32{gradient(size)}}
	if err := c.Push(t.Context(), wire.PushID{Factor: 1, Run: run, Step: 1}, grads); err != nil {
		t.Fatal(err)
	}
	if n := s.calls.Load(); n != 3 {
		t.Errorf("a push of 41 MB came in %d requests, want 3", n)
	}
	read, dense := []Rows{{Width: wide, Keys: keys, Values: make([]float32, rows*wide)}}, [][]float32{make([]float32, size)}
	if err := c.Pull(t.Context(), 1, read, dense); err != nil {
		t.Fatal(err)
	}
	if n := pulls.Load(); n != 2 {
		t.Errorf("a pull of 41 MB came in %d requests, want 2", n)
	}
	for name, v := range map[string][2][]float32{"rows": {read[0].Values, grads.Rows[0].Values}, "tensor": {dense[0], grads.Dense[0]}} {
		for i, got := range v[0] {
			if got != -v[1][i] {
				t.Fatalf("%s: weight %d is %g after a gradient of %g", name, i, got, v[1][i])
			}
		}
	}
}
