// Package client is the workers' side of the parameter servers: it cuts keys
// at the shard boundaries, talks to all shards at once, finds the leader and
// sends the same bytes again until they are acknowledged.
//
// A Client is used by one training loop or several: Pull and Push may be
// called concurrently, each with buffers of its own.
package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/internal/spare"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// ErrVersionGone means that a shard is past the version asked for, so the step
// that wanted it is complete on every shard and need not be computed again.
var ErrVersionGone = errors.New("the shard is past the version asked for")

// GoneError is ErrVersionGone with what the shard said.
type GoneError struct {
	Shard shard.ID
	// Version is the one the shard has applied.
	Version uint64
}

func (e *GoneError) Error() string {
	return fmt.Sprintf("shard %d is at version %d already: %v", e.Shard, e.Version, ErrVersionGone)
}

// Is makes errors.Is(err, ErrVersionGone) true.
func (e *GoneError) Is(target error) bool { return target == ErrVersionGone }

// Rows asks for the weights of rows of one table.
type Rows struct {
	Table uint16
	Width int         // weights of a row
	Keys  []shard.Key // ascending, unique
	// Packing may let servers answer with fewer bytes.
	Packing wire.Packing
	// Scoring reads (negative) zeros for keys without a row, as an exported model does. Training reads the weights
	// that the row would start with. All Rows of a Pull have the same value.
	Scoring bool
	// Values is [len(Keys), Width]; Pull fills it.
	Values []float32
}

// Gradients is what one push carries: the gradients of rows and of every dense
// tensor, summed over the samples of its lanes (wire.PushID).
type Gradients struct {
	Rows []RowGradients
	// Dense has one gradient per dense tensor, by id; nil: there are none.
	Dense [][]float32
	// BF16 are the ids of those that are packed (kernel.PackBF16).
	BF16 []uint16
}

// RowGradients holds the gradients of rows of one table.
type RowGradients struct {
	Table  uint16
	Width  int
	Keys   []shard.Key // ascending, unique
	Counts []uint32    // occurrences of each key in the lanes
	Values []float32   // [len(Keys), Width]
}

// Route reports where a shard lives.
type Route struct {
	Shard   shard.ID
	Range   shard.Range
	Members []Member
	Leader  string   // node name; empty when not known
	Dense   []uint16 // dense tensors the shard holds, ascending
}

// RoutesOf converts the routes in a coordinator's message.
func RoutesOf(shards []*proto.ShardRoute) []Route {
	routes := make([]Route, 0, len(shards))
	for _, s := range shards {
		r := Route{Shard: shard.ID(s.GetShard()), Leader: s.GetLeader(),
			Range: shard.Range{Lo: shard.Key(s.GetKeyLo()), Hi: shard.Key(s.GetKeyHi())}}
		for _, m := range s.GetMembers() {
			r.Members = append(r.Members, Member{Node: m.GetNode(), Address: m.GetAddress()})
		}
		for _, d := range s.GetDense() {
			r.Dense = append(r.Dense, uint16(d))
		}
		routes = append(routes, r)
	}
	return routes
}

// Member is one replica of a shard.
type Member struct{ Node, Address string }

// transport carries one request to a shard and its answer back; i is the
// shard's place in the routes.
type transport interface {
	// pull sends buf's body. Its reuse says that buf is not needed any more.
	pull(ctx context.Context, i int, buf *request) (reply []byte, reuse bool, err error)
	// release takes the reply of a pull back.
	release(reply []byte)
	// push sends the parts of one push in their order, and says whether it keeps them,
	// when it succeeds. whole: if one fails it begins with the first again.
	push(ctx context.Context, i int, parts [][]byte, whole bool) (kept bool, err error)
	version(ctx context.Context, i int) (uint64, error)
	scan(ctx context.Context, i int, req *proto.ScanRequest) (*proto.ScanReply, error)
	partial(ctx context.Context, i int, req *proto.PartialRequest) (*proto.PartialReply, error)
	relay(ctx context.Context, i int, method string, req *proto.RelayRequest) (*proto.RelayReply, error)
}

// Client pulls from and pushes to all shards of one run of a job.
type Client struct {
	run       uint64
	transport transport
	server    Server // may be nil
	attempts  attempts
	// patience is the time.Duration for which Relays wait for weights, or 0 before the first step. It is kept here because a
	// worker gets new Relays whenever its lanes change, which is when weights are most often missing.
	patience atomic.Int64

	// mu guards routes, which is replaced and never changed.
	mu     sync.RWMutex
	routes []Route

	pulls  spare.Pool[request]
	pushes spare.Pool[wire.PushBuilder]
}

// request is what one pull from one shard needs, reused.
type request struct {
	body   []byte
	floats int    // of its answer
	reply  []byte // memory for the answer, where the transport has a use for it
}

func (c *Client) current() []Route {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.routes
}

// cut returns the bounds of keys at the shards' ranges.
func cut(routes []Route, keys []shard.Key) []int {
	m := shard.Map{Shards: make([]shard.Shard, len(routes))}
	for i, r := range routes {
		m.Shards[i] = shard.Shard{ID: r.Shard, Range: r.Range}
	}
	return m.Cut(keys)
}

// Pull reads rows and dense tensors at exactly the named version from all
// shards at once. Every shard is asked, even when it holds none of the keys:
// only so does the reader know that the whole model has reached the version.
// dense has one destination per dense tensor id; nil entries, or a nil slice,
// are not asked for. It waits until every shard has reached the version or ctx
// ends, and returns a *GoneError when one cannot go back to it.
func (c *Client) Pull(ctx context.Context, version uint64, rows []Rows, dense [][]float32) error {
	return c.pull(ctx, version, rows, dense, false)
}

// PullBF16 is Pull, but reads words (kernel.PackBF16) of the tensors that the schema has in bfloat16.
func (c *Client) PullBF16(ctx context.Context, version uint64, rows []Rows, dense [][]float32) error {
	return c.pull(ctx, version, rows, dense, true)
}

func (c *Client) pull(ctx context.Context, version uint64, rows []Rows, dense [][]float32, bf16 bool) error {
	routes := c.current()
	bounds := make([][]int, len(rows))
	for t := range rows {
		bounds[t] = cut(routes, rows[t].Keys)
	}
	g, ctx := errgroup.WithContext(ctx)
	for i := range routes {
		g.Go(func() error {
			return c.pullShard(ctx, i, routes[i], c.cutPull(i, routes[i], version, rows, bounds, dense), bf16)
		})
	}
	return g.Wait()
}

// Push hands the gradients of one lane, or the sum of several, to every shard and
// returns when all have acknowledged them, or when ctx ends. Pushing the same id
// again is harmless: the shards drop what they have.
func (c *Client) Push(ctx context.Context, id wire.PushID, grads *Gradients) error {
	routes := c.current()
	bounds := cutGradients(routes, grads)
	g, ctx := errgroup.WithContext(ctx)
	for i := range routes {
		g.Go(func() error { return c.pushShard(ctx, i, routes[i], id, grads, bounds) })
	}
	return g.Wait()
}

func cutGradients(routes []Route, grads *Gradients) (bounds [][]int) {
	for _, r := range grads.Rows {
		bounds = append(bounds, cut(routes, r.Keys))
	}
	return bounds
}

func (c *Client) pushShard(ctx context.Context, i int, route Route, id wire.PushID, grads *Gradients, bounds [][]int) error {
	push := c.pushes.Get()
	if push == nil {
		push = new(wire.PushBuilder)
	}
	push.Reset(id)
	for t, r := range grads.Rows {
		lo, hi := bounds[t][i], bounds[t][i+1]
		push.Rows(r.Table, r.Width, r.Keys[lo:hi], r.Counts[lo:hi], r.Values[lo*r.Width:hi*r.Width])
	}
	for _, d := range route.Dense {
		switch {
		case grads.Dense == nil:
		case slices.Contains(grads.BF16, d):
			push.DenseBF16(d, grads.Dense[d])
		default:
			push.Dense(d, grads.Dense[d])
		}
	}
	header := wire.PushHeader{Run: c.run, Shard: uint32(route.Shard)}
	if c.direct(route) && c.server.Push(ctx, header, push) == nil {
		c.pushes.Put(push)
		return nil
	}
	parts := push.Bodies(header, pushPart)
	kept, err := c.transport.push(ctx, i, parts, id.Attempt != 0)
	if err != nil {
		return fmt.Errorf("push step %d lane %d to shard %d: %w", id.Step, id.Lane, route.Shard, err)
	}
	if kept && len(parts) == 1 {
		push.Leave()
	}
	c.pushes.Put(push) // only now: a call that failed may still be sending it
	return nil
}

// Version returns the newest version that every shard has reached.
func (c *Client) Version(ctx context.Context) (uint64, error) {
	routes := c.current()
	versions := make([]uint64, len(routes))
	g, ctx := errgroup.WithContext(ctx)
	for i := range routes {
		g.Go(func() (err error) {
			versions[i], err = c.version(ctx, i, routes[i])
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return 0, fmt.Errorf("ask the shards for their version: %w", err)
	}
	return slices.Min(versions), nil
}

func (c *Client) version(ctx context.Context, i int, route Route) (uint64, error) {
	if c.direct(route) {
		if version, err := c.server.Version(c.run, uint32(route.Shard)); err == nil {
			return version, nil
		}
	}
	return c.transport.version(ctx, i)
}
