package ps

import (
	"context"
	"errors"
	"time"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/ps/fsm"
)

// relayLook is how often a call that waits at a relay looks whether the server still leads the shard.
const relayLook = 200 * time.Millisecond

// relayService answers for the relays of the shards that this server leads. Raft is used only so that all workers
// agree on one server.
type relayService struct {
	proto.UnimplementedRelayServer
	server *Server
}

// led returns the group of a request, and an error unless this server leads it.
func (v *relayService) led(req *proto.RelayRequest) (*hostedGroup, error) {
	h, g, err := v.server.replicaOf(groupKey{req.GetRun(), req.GetShard()})
	if err != nil {
		return h, err
	}
	if _, leads := g.Leader(); !leads {
		return h, refuse(proto.Reason_REASON_NOT_LEADER, "%s does not lead shard %d", v.server.cfg.Node, req.GetShard())
	}
	return h, nil
}

func (v *relayService) Offer(_ context.Context, req *proto.RelayRequest) (reply *proto.RelayReply, err error) {
	s := v.server
	h, err := v.led(req)
	if err == nil {
		reply, err = h.relay.Offer(req)
	}
	if err != nil {
		return nil, s.statusOf(h, err)
	}
	s.metrics.relayed.Inc()
	for _, p := range req.GetPieces() {
		s.metrics.pushBytes.Add(float64(len(p.GetValues())))
	}
	return reply, nil
}

func (v *relayService) Take(ctx context.Context, req *proto.RelayRequest) (reply *proto.RelayReply, err error) {
	s := v.server
	ctx, cancel := context.WithTimeout(ctx, s.cfg.PullWait)
	defer cancel()
	for reply == nil {
		h, err := v.led(req)
		if err == nil {
			look, cancel := context.WithTimeout(ctx, relayLook)
			reply, err = h.relay.Take(look, req)
			cancel()
		}
		if err != nil && (!errors.Is(err, fsm.ErrNotReached) || ctx.Err() != nil) {
			return nil, s.statusOf(h, err)
		}
	}
	s.metrics.relayed.Inc()
	for _, values := range reply.GetValues() {
		s.metrics.pullBytes.Add(float64(len(values)))
	}
	return reply, nil
}
