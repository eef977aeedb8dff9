package ps

import (
	"context"
	"time"

	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/replica"
	"github.com/fathom-train/fathom/ps/wire"
)

// A worker in the server's process pulls and pushes through these methods (client.Server), which work on the worker's own arrays.

// Node returns the server's name.
func (s *Server) Node() string { return s.cfg.Node }

// Version returns how many steps the server's replica of a shard has applied.
func (s *Server) Version(run uint64, shard uint32) (version uint64, err error) {
	_, g, err := s.replicaOf(groupKey{run, shard})
	if err != nil {
		return 0, err
	}
	g.Inspect(func(state *fsm.State) { version, _ = state.Version() })
	return version, nil
}

// Pull waits for the version of a request, and writes each of its tables and dense tensors to a destination of its own.
func (s *Server) Pull(ctx context.Context, req *wire.PullRequest, to [][]float32) error {
	start := time.Now()
	h, g, err := s.replicaOf(groupKey{req.Run, req.Shard})
	if err != nil {
		return err
	}
	err = s.read(ctx, h, g, req.Version, func(_ context.Context, state *fsm.State) error { return state.LookupInto(req, to) })
	if err != nil {
		return err
	}
	bytes := 0
	for _, values := range to {
		bytes += 4 * len(values)
	}
	s.metrics.pulled(req, bytes, time.Since(start))
	return nil
}

// Push returns when the gradients in a builder are applied. It encodes them only if they go into the log, or wait for other pushes.
func (s *Server) Push(ctx context.Context, header wire.PushHeader, push *wire.PushBuilder) error {
	start := time.Now()
	h, g, err := s.replicaOf(groupKey{header.Run, header.Shard})
	if err != nil {
		return err
	}
	applied, err := s.applyStep(ctx, h, g, header.Shard, push)
	duplicate := false
	if err == nil && !applied {
		duplicate, err = s.push(ctx, h, g, header, push.Chunks())
	}
	if err != nil {
		return err
	}
	s.metrics.pushed(push.Bound(), duplicate, time.Since(start))
	return nil
}

// applyStep applies a push as it is, and reports whether the shard has taken it in that form.
func (s *Server) applyStep(ctx context.Context, h *hostedGroup, g *replica.Group, shard uint32, push *wire.PushBuilder) (applied bool, err error) {
	start, p := time.Now(), push.Unencoded()
	if err := s.disk.admit(s.cfg.Node); err != nil {
		return false, err
	}
	if err := s.admitGrowth(shard, push.Bound(), func() (uint64, error) { return h.growth(&p), nil }); err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.PushWait)
	defer cancel()
	if applied, err = g.ApplyStep(ctx, &p, push.Bound()); applied {
		s.tracePush(p.ID, shard, start)
	}
	return applied, err
}
