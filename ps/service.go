package ps

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/frame"
	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/replica"
	"github.com/fathom-train/fathom/ps/wire"
)

// replyHeaderMax is more than stands around the floats of a reply.
const replyHeaderMax = 128

// service answers the RPCs.
type service struct {
	proto.UnimplementedParameterServerServer
	server *Server
}

// recycle hands the pooled body of a pull's answer to gRPC, which gives it
// back when it was sent.
func recycle(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	reply, err := handle(ctx, req)
	if f, ok := reply.(*proto.Frame); ok && err == nil && info.FullMethod == proto.ParameterServer_Pull_FullMethodName {
		return &frame.Reply{Body: &f.Body}, nil
	}
	return reply, err
}

// Pull reads rows and dense tensors at one version, waiting for it if need be.
func (v *service) Pull(ctx context.Context, in *proto.Frame) (*proto.Frame, error) {
	start := time.Now()
	var req wire.PullRequest
	if err := wire.ParsePullRequest(in.GetBody(), &req); err != nil {
		return nil, v.server.statusOf(nil, err)
	}
	return fromReplica(v, groupKey{req.Run, req.Shard}, func(h *hostedGroup, g *replica.Group) (*proto.Frame, error) {
		body, err := v.pull(ctx, h, g, &req)
		if err != nil {
			return nil, err
		}
		v.server.metrics.pulled(&req, len(body), time.Since(start))
		giveBack(in)
		return &proto.Frame{Body: body}, nil
	})
}

// giveBack recycles the body of a request that nothing refers to any more.
func giveBack(in *proto.Frame) {
	body := in.Body
	in.Body = nil
	frame.Put(&body)
}

func (v *service) pull(ctx context.Context, h *hostedGroup, g *replica.Group, req *wire.PullRequest) (body []byte, err error) {
	err = v.server.read(ctx, h, g, req.Version, func(ctx context.Context, state *fsm.State) error {
		n, err := state.Floats(req)
		if err != nil {
			return err
		}
		size := 4*int64(n) + replyHeaderMax
		if err := v.server.pullBytes.Acquire(ctx, min(size, v.server.cfg.InFlightBytes)); err != nil {
			return refuse(proto.Reason_REASON_OVERLOADED, "too many pulls are being answered")
		}
		defer v.server.pullBytes.Release(min(size, v.server.cfg.InFlightBytes))
		var values []float32
		buf := frame.Get(int(size))
		body, values = wire.NewPullReply((*buf)[:0], req.Version, n)
		if err := state.Lookup(req.Version, req, values); err != nil {
			frame.Put(buf)
			return err
		}
		body = wire.FinishPullReply(body, req)
		return nil
	})
	return body, err
}

// read calls f when a replica has reached a version, and gives up after Config.PullWait.
func (s *Server) read(ctx context.Context, h *hostedGroup, g *replica.Group, version uint64, f func(context.Context, *fsm.State) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.PullWait)
	defer cancel()
	h.served.Store(true)
	return g.Read(ctx, version, func(state *fsm.State) error { return f(ctx, state) })
}

// Push replicates the gradients of one lane, or the sum of several, and answers when
// they are applied.
func (v *service) Push(ctx context.Context, in *proto.Frame) (*proto.Frame, error) {
	start := time.Now()
	header, chunks, err := wire.ParsePushBody(in.GetBody())
	if err != nil {
		return nil, v.server.statusOf(nil, err)
	}
	return fromReplica(v, groupKey{header.Run, header.Shard}, func(h *hostedGroup, g *replica.Group) (*proto.Frame, error) {
		limit := v.server.cfg.InFlightBytes
		size := min(int64(len(in.GetBody())), limit)
		if !v.server.pushBytes.TryAcquire(size) {
			v.server.releasePushes()
			return nil, refuse(proto.Reason_REASON_OVERLOADED, "pushes of %d bytes wait for their commit: send it again", limit)
		}
		defer v.server.pushBytes.Release(size)
		duplicate, err := v.server.push(ctx, h, g, header, chunks)
		if err != nil {
			return nil, err
		}
		v.server.metrics.pushed(len(in.GetBody()), duplicate, time.Since(start))
		giveBack(in)
		return &proto.Frame{}, nil
	})
}

func (s *Server) push(ctx context.Context, h *hostedGroup, g *replica.Group, header wire.PushHeader, chunks [][]byte) (duplicate bool, err error) {
	id, inParts, err := check(header, chunks)
	if err != nil {
		return false, err
	}
	defer s.tracePush(id, header.Shard, time.Now())
	var version uint64
	var configured bool
	g.Inspect(func(state *fsm.State) { version, configured = state.Version() })
	if configured && id.Step <= version {
		// Applied here means committed: the copy need not go through the log.
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.PushWait)
	defer cancel()
	together := false // else Propose refuses where another one leads, which judges by its own memory
	if _, leads := g.Leader(); leads {
		if !configured {
			return false, refuse(proto.Reason_REASON_NOT_READY, "shard %d is not configured yet", header.Shard)
		}
		if err := s.disk.admit(s.cfg.Node); err != nil {
			return false, err
		}
		if err := s.admit(h, header.Shard, chunks); err != nil {
			return false, err
		}
		if inParts {
			g.Alone(id)
		}
		together = !inParts
	}
	var results []fsm.Result
	if together {
		results, err = g.Push(ctx, id, chunks)
	} else {
		results, err = g.Propose(ctx, chunks)
	}
	if err != nil {
		return false, err
	}
	duplicate = true
	for _, r := range results {
		switch r.Status {
		case fsm.Accepted:
			duplicate = false
		case fsm.Duplicate:
		default:
			if r.Status == fsm.Ahead && h.ordered().GetRecomputes() {
				return false, refuse(proto.Reason_REASON_NOT_READY, "shard %d has restarted, and waits for the steps before %d", header.Shard, id.Step)
			}
			return false, r.Err
		}
	}
	if id.Attempt != 0 && !results[len(results)-1].Complete && endsPush(chunks) {
		return false, refuse(proto.Reason_REASON_NOT_READY, "another attempt at step %d lane %d came between: send it again", id.Step, id.Lane)
	}
	return duplicate, nil
}

func (s *Server) tracePush(id wire.PushID, shard uint32, start time.Time) {
	s.cfg.Tracer.Part(id.Run, id.Step, "add up and replicate", "shard", int(shard), start)
}

// check keeps out of the log what is damaged, neither push nor totals, or of
// another run, and returns what it is of and whether other requests have the rest.
// Everything else the state machine judges.
func check(header wire.PushHeader, chunks [][]byte) (id wire.PushID, inParts bool, err error) {
	if len(chunks) == 0 {
		return id, false, refuse(proto.Reason_REASON_INVALID, "push without a chunk")
	}
	first := wire.Push{Compact: true}
	if kind, err := wire.Kind(chunks[0]); err == nil && kind == wire.KindReduce && len(chunks) == 1 {
		r, err := wire.ParseReduce(chunks[0])
		if err == nil && r.Run != header.Run {
			err = refuse(proto.Reason_REASON_INVALID, "push of run %016x carries totals of run %016x", header.Run, r.Run)
		}
		return wire.PushID{Run: r.Run, Step: r.Step}, false, err
	}
	if err := wire.ParsePush(chunks[0], &first); err != nil {
		return id, false, fmt.Errorf("chunk 0: %w", err)
	}
	if first.ID.Run != header.Run {
		return id, false, refuse(proto.Reason_REASON_INVALID, "push of run %016x carries a chunk of run %016x", header.Run, first.ID.Run)
	}
	for i, c := range chunks[1:] {
		i++
		if len(c) > wire.MaxChunk {
			return id, false, refuse(proto.Reason_REASON_INVALID, "chunk %d has %d bytes, at most %d are allowed", i, len(c), wire.MaxChunk)
		}
		if kind, err := wire.Kind(c); err != nil || kind != wire.KindPush {
			return id, false, refuse(proto.Reason_REASON_INVALID, "chunk %d is no push: %v", i, err)
		}
	}
	return first.ID, int(first.Chunks) != len(chunks), nil
}

// endsPush reports whether the last of the chunks is the last one of its push.
func endsPush(chunks [][]byte) bool {
	last := wire.Push{Compact: true}
	return wire.ParsePush(chunks[len(chunks)-1], &last) == nil && last.Chunk+1 == last.Chunks
}

// ShardStatus tells version and leader of one shard.
func (v *service) ShardStatus(_ context.Context, req *proto.ShardStatusRequest) (*proto.ShardStatusReply, error) {
	h := v.server.lookup(groupKey{req.GetRun(), req.GetShard()})
	if req.GetRun() == 0 {
		h = v.server.byJob(req.GetJob(), req.GetShard())
	}
	if h == nil {
		return nil, v.server.statusOf(nil, refuse(proto.Reason_REASON_WRONG_SHARD,
			"shard %d of job %q is not hosted by %s", req.GetShard(), req.GetJob(), v.server.cfg.Node))
	}
	g, err := h.replica()
	if err != nil {
		return nil, v.server.statusOf(h, err)
	}
	reply := &proto.ShardStatusReply{}
	g.Inspect(func(state *fsm.State) { reply.Version, reply.Configured = state.Version() })
	reply.LeaderNode, _ = g.Leader()
	return reply, nil
}

// fromReplica answers a request from this server's replica of a shard.
func fromReplica[A any](v *service, key groupKey, read func(*hostedGroup, *replica.Group) (*A, error)) (answer *A, err error) {
	h, g, err := v.server.replicaOf(key)
	if err == nil {
		answer, err = read(h, g)
	}
	if err != nil {
		return nil, v.server.statusOf(h, err)
	}
	return answer, nil
}

// replicaOf returns this server's replica of a shard. With an error, the hosted group is nil unless the shard is hosted here.
func (s *Server) replicaOf(key groupKey) (*hostedGroup, *replica.Group, error) {
	h := s.lookup(key)
	if h == nil {
		return nil, nil, refuse(proto.Reason_REASON_WRONG_SHARD, "shard %d of run %016x is not hosted by %s", key.shard, key.run, s.cfg.Node)
	}
	g, err := h.replica()
	return h, g, err
}
