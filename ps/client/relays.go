package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	pb "google.golang.org/protobuf/proto"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/wire"
)

const (
	// sliceWords bounds what one call to a relay carries.
	sliceWords = 2 << 20
	// checkEvery is how often the relays are asked whether they still have the gradients and weights of a step that is not applied.
	checkEvery = time.Second
	// A worker waits for the relays' weights at least and at most so long before it pulls them from their shards.
	patienceMin, patienceMax = 2 * time.Second, 8 * time.Second
)

// Relays is Pull and Push with the traffic of the dense tensors spread over the leaders of all shards, each of which
// relays one slice of them. All workers of a run must use it, or none.
//
// For every shard, one fixed lane is the carrier. Its worker pulls the shard's tensors and offers them to the relays, where
// the other workers take them. All workers offer their gradients to the relays. The carrier takes the sums and pushes them
// with its rows, while the pushes of the other lanes have rows only. So a push stays a pure function of its lanes, and the
// shard gets the sum that it would have computed itself.
type Relays struct {
	c     *Client
	lanes int
	words []int
	// slices are the dense tensors, cut evenly. Slice i is with the leader of shard i, modulo the number of shards.
	slices [][]*proto.RelayPiece

	mu sync.Mutex
	// changed is closed and replaced when one of the fields below changes.
	changed chan struct{}
	reached uint64 // a version that all shards have
	// unanswered has the step of every Push that some shard has not acknowledged yet.
	unanswered []uint64
	// carried is what this worker has offered, by step, until the step's first Push takes it over.
	carried map[uint64]carriedWeights
}

// carriedWeights names the weights that a carrier has offered. It holds no values, because the worker reuses their memory.
type carriedWeights struct {
	version uint64
	tensors [][]float32 // empty for those that were offered, and nil for the others
}

// Relays returns the relays of a job with so many lanes. words are the lengths of its dense tensors as they travel,
// and bf16 the ids of those that travel packed.
func (c *Client) Relays(lanes int, words []int, bf16 []uint16) *Relays {
	total, shards := 0, len(c.current())
	for _, n := range words {
		total += n
	}
	r := &Relays{c: c, lanes: lanes, words: words, changed: make(chan struct{}), carried: map[uint64]carriedWeights{}}
	r.slices = make([][]*proto.RelayPiece, shards*(1+total/(shards*sliceWords)))
	size, at := total/len(r.slices)+1, 0
	for id, n := range words {
		for offset := 0; offset < n; {
			some := min(n-offset, size-at%size)
			r.slices[at/size] = append(r.slices[at/size],
				&proto.RelayPiece{Tensor: uint32(id), Offset: uint32(offset), Words: uint32(some), Bf16: slices.Contains(bf16, uint16(id))})
			offset, at = offset+some, at+some
		}
	}
	return r
}

// carrier is the lane that carries the tensors of shard i. The first shards hold the largest ones, and get lanes that are
// far apart, so that different workers have them.
func (r *Relays) carrier(i int) int {
	return int(uint64(bits.Reverse32(uint32(i))) * uint64(r.lanes) >> 32)
}

// Pull is Client.PullBF16 for a worker that computes these lanes of a step on the version.
func (r *Relays) Pull(ctx context.Context, step, version uint64, lanes []int, rows []Rows, dense [][]float32) error {
	if len(lanes) == r.lanes || dense == nil { // nobody else needs the tensors
		return r.pull(ctx, version, rows, dense)
	}
	own, others := make([][]float32, len(dense)), make([][]float32, len(dense))
	carried := carriedWeights{version, make([][]float32, len(dense))}
	for i, route := range r.c.current() {
		for _, id := range route.Dense {
			if dense[id] != nil && slices.Contains(lanes, r.carrier(i)) {
				own[id] = dense[id]
				carried.tensors[id] = []float32{}
			} else {
				others[id] = dense[id]
			}
		}
	}
	r.change(func() { r.carried[step] = carried })
	head := &proto.RelayRequest{Step: step, Weights: true}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		if err := r.c.pullDense(ctx, version, own); err != nil {
			return err
		}
		return r.offer(ctx, head, own, false)
	})
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	g.Go(func() error {
		defer giveUp()
		if err := r.take(waiting, head, others); err == nil || waiting.Err() == nil {
			return err
		}
		return r.c.pullDense(ctx, version, others) // a carrier is late
	})
	g.Go(func() error {
		if err := r.pull(ctx, version, rows, nil); err != nil {
			return err
		}
		// Now the weights exist. How long they took to come says what to expect next time.
		began, limit := time.Now(), time.NewTimer(cmp.Or(time.Duration(r.c.patience.Load()), patienceMax))
		defer limit.Stop()
		select {
		case <-limit.C:
			giveUp()
		case <-waiting.Done():
		}
		r.c.patience.Store(int64(min(patienceMin+2*time.Since(began), patienceMax)))
		return nil
	})
	return g.Wait()
}

// pull also notes that all shards have reached the version.
func (r *Relays) pull(ctx context.Context, version uint64, rows []Rows, dense [][]float32) error {
	if err := r.c.pull(ctx, version, rows, dense, true); err != nil {
		return err
	}
	r.change(func() { r.reached = max(r.reached, version) })
	return nil
}

func (r *Relays) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
	close(r.changed)
	r.changed = make(chan struct{})
}

// await returns when a condition of the fields holds, or ctx has ended.
func (r *Relays) await(ctx context.Context, holds func() bool) {
	for ctx.Err() == nil {
		r.mu.Lock()
		done, changed := holds(), r.changed
		r.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// pullDense asks only the shards that hold one of the tensors.
func (c *Client) pullDense(ctx context.Context, version uint64, dense [][]float32) error {
	g, ctx := errgroup.WithContext(ctx)
	for i, route := range c.current() {
		if reads := c.cutPull(i, route, version, nil, nil, dense); reads[0].floats > 0 {
			g.Go(func() error { return c.pullShard(ctx, i, route, reads, true) })
		}
	}
	return g.Wait()
}

// Push is Client.Push, but it returns only when a Pull has shown that all shards have applied the step: until then a
// relay may need the gradients again, or the weights for a worker that takes over lanes.
//
// A push is acknowledged only when the slowest worker's has come, which would hide who is slow. So Push calls delivered
// when the relays have the gradients, and the shards have acknowledged the steps before.
func (r *Relays) Push(ctx context.Context, id wire.PushID, grads *Gradients, delivered func()) error {
	id.Phase = wire.PhaseRelayed
	head := &proto.RelayRequest{Step: id.Step, Lane: uint32(id.Lane), Lanes: 1 + uint32(id.More)}
	if int(head.Lanes) == r.lanes { // it is the total already
		err := r.c.Push(ctx, id, grads)
		if err == nil {
			delivered()
		}
		return err
	}
	var carried carriedWeights
	r.change(func() {
		head.Reached = r.reached
		r.unanswered = append(r.unanswered, id.Step)
		carried = r.carried[id.Step]
		delete(r.carried, id.Step)
	})
	g, ctx := errgroup.WithContext(ctx)
	open, applied := context.WithCancel(ctx)
	g.Go(func() error {
		defer applied()
		r.await(ctx, func() bool { return r.reached >= id.Step })
		return ctx.Err()
	})
	g.Go(func() error {
		defer r.change(func() {
			at := slices.Index(r.unanswered, id.Step)
			r.unanswered = slices.Delete(r.unanswered, at, at+1)
		})
		return r.pushShards(ctx, id, grads, func(ctx context.Context, totals [][]float32) (bool, error) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			defer context.AfterFunc(open, cancel)()
			err := r.take(ctx, head, totals)
			return err == nil, unlessOver(open, err)
		})
	})
	g.Go(func() error {
		if err := unlessOver(open, r.offer(open, head, grads.Dense, false)); err != nil {
			return err
		}
		r.await(open, func() bool { return len(r.unanswered) == 0 || slices.Min(r.unanswered) >= id.Step })
		if ctx.Err() == nil {
			delivered()
		}
		for tick := time.Tick(checkEvery); ; {
			select {
			case <-open.Done():
				return nil
			case <-tick:
			}
			if err := unlessOver(open, r.offer(open, head, grads.Dense, true)); err != nil {
				return err
			}
			if err := unlessOver(open, r.restore(open, id.Step, carried)); err != nil {
				return err
			}
		}
	})
	return g.Wait()
}

// restore pulls and offers the weights of a step again if a relay has lost them.
func (r *Relays) restore(ctx context.Context, step uint64, carried carriedWeights) error {
	if carried.tensors == nil {
		return nil
	}
	head := &proto.RelayRequest{Step: step, Weights: true}
	var lost atomic.Bool
	err := r.each(ctx, head, carried.tensors, false, func(ctx context.Context, i int, req *proto.RelayRequest) error {
		reply, err := r.c.transport.relay(ctx, i, proto.Relay_Offer_FullMethodName, req)
		if reply.GetMissing() {
			lost.Store(true)
		}
		return err
	})
	if err != nil || !lost.Load() {
		return err
	}
	weights := make([][]float32, len(carried.tensors))
	for id, tensor := range carried.tensors {
		if tensor != nil {
			weights[id] = make([]float32, r.words[id])
		}
	}
	if err := r.c.pullDense(ctx, carried.version, weights); err != nil {
		return err
	}
	return r.offer(ctx, head, weights, true)
}

// unlessOver drops the error of a call for a step that has been applied meanwhile.
func unlessOver(open context.Context, err error) error {
	if errors.Is(err, ErrVersionGone) || open.Err() != nil {
		return nil
	}
	return err
}

// pushShards pushes rows to every shard, and to those whose carrier is among the push's lanes also the sums that take fills in.
func (r *Relays) pushShards(ctx context.Context, id wire.PushID, grads *Gradients, take func(context.Context, [][]float32) (wanted bool, err error)) error {
	routes := r.c.current()
	bounds := cutGradients(routes, grads)
	rowsOnly := &Gradients{Rows: grads.Rows}
	withTotals := &Gradients{Rows: grads.Rows, Dense: make([][]float32, len(r.words)), BF16: grads.BF16}
	g, ctx := errgroup.WithContext(ctx)
	var carried []int
	for i, route := range routes {
		if lane := r.carrier(i); lane < int(id.Lane) || lane > int(id.Lane+id.More) || len(route.Dense) == 0 {
			g.Go(func() error { return r.c.pushShard(ctx, i, route, id, rowsOnly, bounds) })
			continue
		}
		carried = append(carried, i)
		for _, d := range route.Dense {
			withTotals.Dense[d] = make([]float32, r.words[d])
		}
	}
	g.Go(func() error {
		if wanted, err := take(ctx, withTotals.Dense); !wanted {
			return err
		}
		for _, i := range carried {
			g.Go(func() error { return r.c.pushShard(ctx, i, routes[i], id, withTotals, bounds) })
		}
		return nil
	})
	return g.Wait()
}

// each calls f at once for all slices, with a request that names the slice's pieces of the tensors that are not nil.
// Only gradients are offered to a relay that has none of them: that shows that its shard can be reached.
func (r *Relays) each(ctx context.Context, head *proto.RelayRequest, dense [][]float32, all bool, f func(ctx context.Context, i int, req *proto.RelayRequest) error) error {
	routes := r.c.current()
	g, ctx := errgroup.WithContext(ctx)
	for n, pieces := range r.slices {
		i, req := n%len(routes), pb.CloneOf(head)
		req.Run, req.Shard, req.JobLanes = r.c.run, uint32(routes[i].Shard), uint32(r.lanes)
		for _, p := range pieces {
			if dense[p.Tensor] != nil {
				req.Pieces = append(req.Pieces, pb.CloneOf(p))
			}
		}
		if len(req.Pieces) == 0 && !all {
			continue
		}
		g.Go(func() error {
			if err := f(ctx, i, req); err != nil {
				return fmt.Errorf("relay the dense tensors of step %d through shard %d: %w", req.Step, req.Shard, err)
			}
			return nil
		})
	}
	return g.Wait()
}

func memoryOf(dense [][]float32, p *proto.RelayPiece) []byte {
	return wire.Bytes(dense[p.Tensor][p.Offset:][:p.Words])
}

// offer hands tensors to the relays; again, only to those that say that they lack them.
func (r *Relays) offer(ctx context.Context, head *proto.RelayRequest, dense [][]float32, again bool) error {
	return r.each(ctx, head, dense, !head.Weights, func(ctx context.Context, i int, req *proto.RelayRequest) error {
		if again {
			if reply, err := r.c.transport.relay(ctx, i, proto.Relay_Offer_FullMethodName, req); err != nil || !reply.GetMissing() {
				return err
			}
		}
		for _, p := range req.Pieces {
			p.Values = memoryOf(dense, p)
		}
		_, err := r.c.transport.relay(ctx, i, proto.Relay_Offer_FullMethodName, req)
		return err
	})
}

// take fills the tensors that are not nil.
func (r *Relays) take(ctx context.Context, head *proto.RelayRequest, dense [][]float32) error {
	return r.each(ctx, head, dense, false, func(ctx context.Context, i int, req *proto.RelayRequest) error {
		reply, err := r.c.transport.relay(ctx, i, proto.Relay_Take_FullMethodName, req)
		if err != nil {
			return err
		}
		if !slices.EqualFunc(reply.GetValues(), req.Pieces, func(v []byte, p *proto.RelayPiece) bool { return len(v) == 4*int(p.Words) }) {
			return errors.New("the answer has other pieces than were asked for")
		}
		for k, p := range req.Pieces {
			copy(memoryOf(dense, p), reply.Values[k])
		}
		return nil
	})
}

func (r *remote) relay(ctx context.Context, i int, method string, req *proto.RelayRequest) (*proto.RelayReply, error) {
	var reply proto.RelayReply
	err := r.call(ctx, i, method, req, &reply)
	return &reply, err
}

func (l *local) relay(ctx context.Context, i int, method string, req *proto.RelayRequest) (reply *proto.RelayReply, err error) {
	if method == proto.Relay_Offer_FullMethodName {
		reply, err = l.relays[i].Offer(pb.CloneOf(req))
	} else {
		reply, err = l.relays[i].Take(ctx, req)
	}
	if errors.Is(err, fsm.ErrVersionGone) {
		return nil, &GoneError{Shard: l.routes[i].Shard, Version: req.GetStep()}
	}
	return reply, err
}
