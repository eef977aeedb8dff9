package ps

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/client"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// soleShard returns a server whose only shard needs no log before the last step, and a client of it.
func soleShard(t *testing.T, lastStep uint64) (*node, *client.Client) {
	n := run(t, Config{Node: "ps-0", DataDir: t.TempDir()})
	o := order(0, true, &proto.Member{Node: "ps-0", Address: n.server.Addr()})
	o.Recomputes, o.NotifyVersion = true, lastStep
	n.obey(1, o)
	leaderOf(t, []*node{n}, 0)
	c := client.Dial(testJob, testRun)
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	c.SetRoutes([]client.Route{{Range: shard.Range{Hi: math.MaxUint64}, Dense: []uint16{0},
		Members: []client.Member{{Node: "ps-0", Address: n.server.Addr()}}}})
	return n, c
}

// gradientsOf makes up the gradients of a step. They are large enough for the shard to skip its log, and a third of them are zero.
func gradientsOf(step uint64) *client.Gradients {
	rows := client.RowGradients{Width: testWidth}
	for i := range uint64(20_000) {
		rows.Keys = append(rows.Keys, shard.Key(i*step))
		rows.Counts = append(rows.Counts, 1)
		rows.Values = append(rows.Values, slices.Repeat([]float32{float32((i + step) % 3)}, testWidth)...)
	}
	return &client.Gradients{Rows: []client.RowGradients{rows}, Dense: [][]float32{{1, 2, float32(step)}}}
}

func TestDirectCallsGiveTheModelOfTheNetwork(t *testing.T) {
	t.Parallel()
	const steps = 8
	train := func(n *node, c *client.Client) (weights []float32) {
		for step := uint64(1); step <= steps; step++ {
			id := wire.PushID{Run: testRun, Step: step, More: testLanes - 1, Factor: 1}
			ids := []wire.PushID{id, id} // the second is a duplicate
			if step == 3 {
				ids[0].More, ids[1].More, ids[1].Lane = 0, 0, 1 // the first lane has to wait for the second
			}
			errs := make(chan error)
			for _, id := range ids {
				go func() {
					g := gradientsOf(step)
					err := c.Push(t.Context(), id, g)
					clear(g.Rows[0].Values) // the server must have kept no reference
					errs <- err
				}()
			}
			for range ids {
				if err := <-errs; err != nil {
					t.Fatal(err)
				}
			}
			if version, err := c.Version(t.Context()); err != nil || version != step {
				t.Fatalf("after step %d the shard is at version %d: %v", step, version, err)
			}
			for _, version := range []uint64{step - 1, step} {
				rows := client.Rows{Width: testWidth, Keys: []shard.Key{0, 6, 7, 1 << 40}, Values: make([]float32, 4*testWidth)}
				dense := make([]float32, 3)
				if err := c.Pull(t.Context(), version, []client.Rows{rows}, [][]float32{dense}); err != nil {
					t.Fatal(err)
				}
				weights = slices.Concat(weights, rows.Values, dense)
			}
		}
		return weights
	}
	far, overNetwork := soleShard(t, steps)
	near, direct := soleShard(t, steps)
	direct.UseServer(near.server)
	near.server.grpc.Stop()
	if got, want := train(near, direct), train(far, overNetwork); !slices.Equal(got, want) {
		t.Errorf("direct calls read %v, want %v", got, want)
	}
	if got, want := near.group(0).GetHash(), far.group(0).GetHash(); len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("direct calls leave the hash %x, want %x", got, want)
	}
	commands := func(n *node) float64 { return testutil.ToFloat64(n.server.replicas.Entries) }
	if got, encoded := commands(near), commands(far); got >= encoded {
		t.Errorf("the direct pushes were cut into %v commands, and those over the network into %v", got, encoded)
	}
}

func TestADirectPushIsCheckedLikeAnyOther(t *testing.T) {
	t.Parallel()
	n, c := soleShard(t, 8)
	c.UseServer(n.server)
	g := gradientsOf(1)
	g.Rows[0].Values[17] = float32(math.NaN())
	err := c.Push(t.Context(), wire.PushID{Run: testRun, Step: 1, More: testLanes - 1, Factor: 1}, g)
	if err == nil || !strings.Contains(err.Error(), "not finite") || n.group(0).GetVersion() != 0 {
		t.Errorf("a push with a NaN gets %v, and the shard is at version %d", err, n.group(0).GetVersion())
	}
}
