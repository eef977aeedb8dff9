// Package relay is the memory through which the dense tensors of a step pass, so that no server has to receive or send a
// whole tensor once for every worker. It adds up pieces of gradients by the tree of lanes, and holds pieces of weights.
//
// Nothing here is state of the model. A relay may lose all it has at any time, because workers offer it again.
package relay

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"unsafe"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/wire"
	"github.com/fathom-train/fathom/shard"
)

// bytesMax bounds what a relay holds, at what the open steps of a shard may hold.
const bytesMax = shard.PendingChunksMax * wire.MaxChunk

// Relay is safe for concurrent use. Its zero value is empty.
type Relay struct {
	mu      sync.Mutex
	reached uint64
	sums    map[key]*sum
	bytes   int64
}

type key struct {
	step                         uint64
	lanes, tensor, offset, words uint32
	weights, bf16                bool
}

// branch is a power of two of lanes, from a multiple of it on.
type branch struct{ first, lanes uint32 }

func (b branch) parent() branch { return branch{b.first &^ b.lanes, 2 * b.lanes} }

// sum is one piece of one step.
type sum struct {
	parts map[branch][]byte // no two of them overlap, or could be added
	total []byte            // set when all lanes are there, and never changed
	ready chan struct{}     // closed when total is set, or the step is forgotten
}

func (s *sum) has(b branch) bool {
	for ; b.lanes <= fsm.MaxLanes; b = b.parent() {
		if s.parts[b] != nil {
			return true
		}
	}
	return s.total != nil
}

// add takes the gradients of a branch that it does not have, and adds them to all that they complete.
func (s *sum) add(k key, b branch, values []byte) {
	maps.DeleteFunc(s.parts, func(part branch, _ []byte) bool { return part.first >= b.first && part.first < b.first+b.lanes })
	for ; b.lanes < k.lanes; b = b.parent() {
		beside := branch{b.first ^ b.lanes, b.lanes}
		if beside.first >= k.lanes {
			continue
		}
		other := s.parts[beside]
		if other == nil {
			s.parts[b] = values
			return
		}
		delete(s.parts, beside)
		wire.AddDense(floats(values), floats(other), k.bf16) // the sum of two does not depend on their order
	}
	s.total = values
	close(s.ready)
}

func (s *sum) bytes(k key) int64 { return int64(len(s.parts))*4*int64(k.words) + int64(len(s.total)) }

func floats(b []byte) []float32 {
	return unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(b))), len(b)/4)
}

// open forgets the steps that are over, and refuses a request for one of them.
func (r *Relay) open(req *proto.RelayRequest) error {
	if n := req.GetJobLanes(); n == 0 || n > fsm.MaxLanes {
		return fmt.Errorf("%w: a job of %d lanes", fsm.ErrInvalid, n)
	}
	if req.GetReached() > r.reached {
		r.reached = req.GetReached()
		for k, s := range r.sums {
			if k.step <= r.reached {
				delete(r.sums, k)
				if r.bytes -= s.bytes(k); s.total == nil {
					close(s.ready)
				}
			}
		}
	}
	if req.GetStep() <= r.reached {
		return fmt.Errorf("%w: all shards have applied step %d", fsm.ErrVersionGone, req.GetStep())
	}
	return nil
}

func (r *Relay) sum(req *proto.RelayRequest, p *proto.RelayPiece) (key, *sum) {
	k := key{req.GetStep(), req.GetJobLanes(), p.GetTensor(), p.GetOffset(), p.GetWords(), req.GetWeights(), p.GetBf16()}
	if r.sums == nil {
		r.sums = map[key]*sum{}
	}
	if r.sums[k] == nil {
		r.sums[k] = &sum{parts: map[branch][]byte{}, ready: make(chan struct{})}
	}
	return k, r.sums[k]
}

// Offer takes the pieces of a request, whose memory is the relay's from now on.
func (r *Relay) Offer(req *proto.RelayRequest) (*proto.RelayReply, error) {
	b := branch{req.GetLane(), req.GetLanes()}
	if req.GetWeights() {
		b = branch{0, fsm.MaxLanes} // they are complete as they come
	} else if b.lanes == 0 || b.lanes&(b.lanes-1) != 0 || b.first%b.lanes != 0 || uint64(b.first)+uint64(b.lanes) > uint64(req.GetJobLanes()) {
		return nil, fmt.Errorf("%w: %d lanes from lane %d on are no branch of the tree of %d lanes", fsm.ErrInvalid, b.lanes, b.first, req.GetJobLanes())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.open(req); err != nil {
		return nil, err
	}
	reply := &proto.RelayReply{}
	for _, p := range req.GetPieces() {
		switch k, s := r.sum(req, p); {
		case s.has(b):
		case len(p.GetValues()) == 0:
			reply.Missing = true
		case int64(len(p.GetValues())) != 4*int64(k.words):
			return nil, fmt.Errorf("%w: %d bytes for %d words of dense tensor %d", fsm.ErrInvalid, len(p.GetValues()), k.words, k.tensor)
		case r.bytes > bytesMax:
			return nil, fmt.Errorf("%w: %d bytes of dense gradients wait for those of other lanes", fsm.ErrTooLarge, r.bytes)
		default:
			r.bytes -= s.bytes(k)
			s.add(k, b, p.GetValues())
			r.bytes += s.bytes(k)
		}
	}
	return reply, nil
}

// Take returns the pieces of a request, which must not be changed. If ctx ends first, its error wraps fsm.ErrNotReached.
func (r *Relay) Take(ctx context.Context, req *proto.RelayRequest) (*proto.RelayReply, error) {
	reply := &proto.RelayReply{}
	for len(reply.Values) < len(req.GetPieces()) {
		total, ready, err := r.look(req, req.GetPieces()[len(reply.Values)])
		if err != nil {
			return nil, err
		}
		if total != nil {
			reply.Values = append(reply.Values, total)
			continue
		}
		select {
		case <-ready:
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: the dense tensors of step %d have not come from all workers", fsm.ErrNotReached, req.GetStep())
		}
	}
	return reply, nil
}

func (r *Relay) look(req *proto.RelayRequest, p *proto.RelayPiece) (total []byte, ready <-chan struct{}, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.open(req); err != nil {
		return nil, nil, err
	}
	_, s := r.sum(req, p)
	return s.total, s.ready, nil
}
