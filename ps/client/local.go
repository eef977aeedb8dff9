package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/fathom-train/fathom/ps/fsm"
	"github.com/fathom-train/fathom/ps/internal/relay"
	"github.com/fathom-train/fathom/ps/wire"
)

// NewLocal returns a client of state machines in this process, one per route:
// the whole path but the network and raft, for tests and one-process runs.
func NewLocal(run uint64, routes []Route, states []*fsm.State) *Client {
	l := &local{routes: routes, states: states, applied: make([]chan uint64, len(states)), relays: make([]relay.Relay, len(states))}
	c := &Client{run: run, transport: l}
	for i := range l.applied {
		l.applied[i] = make(chan uint64, 1)
		l.applied[i] <- 0
	}
	c.routes = routes
	return c
}

// local applies pushes directly, one at a time for each shard.
type local struct {
	routes []Route
	states []*fsm.State
	// applied holds the shard's next log index; whoever took it may apply.
	applied []chan uint64
	relays  []relay.Relay
}

func (l *local) pull(ctx context.Context, i int, buf *request) (reply []byte, reuse bool, err error) {
	var req wire.PullRequest
	if err := wire.ParsePullRequest(buf.body, &req); err != nil {
		return nil, false, err
	}
	if reply, err = l.read(ctx, i, &req, buf.reply); err == nil {
		buf.reply = reply
	}
	return reply, true, err
}

// release does nothing: the memory belongs to the request.
func (l *local) release([]byte) {}

func (l *local) read(ctx context.Context, i int, req *wire.PullRequest, memory []byte) (reply []byte, err error) {
	err = l.await(ctx, i, func(state *fsm.State) error {
		n, err := state.Floats(req)
		if err != nil {
			return err
		}
		var values []float32
		reply, values = wire.NewPullReply(memory, req.Version, n)
		return state.Lookup(req.Version, req, values)
	})
	return reply, err
}

// await calls read whenever shard i has changed, until the shard has reached what read asks for.
func (l *local) await(ctx context.Context, i int, read func(*fsm.State) error) error {
	state := l.states[i]
	for {
		changed := state.Changed()
		switch err := read(state); {
		case errors.Is(err, fsm.ErrVersionGone):
			v, _ := state.Version()
			return &GoneError{Shard: l.routes[i].Shard, Version: v}
		case !errors.Is(err, fsm.ErrNotReached):
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}

// push keeps the parts: the state refers to their commands until the step is applied.
func (l *local) push(_ context.Context, i int, parts [][]byte, _ bool) (kept bool, err error) {
	index := <-l.applied[i]
	defer func() { l.applied[i] <- index }()
	for _, body := range parts {
		_, chunks, err := wire.ParsePushBody(body)
		if err != nil {
			return false, err
		}
		for _, chunk := range chunks {
			index++
			if r := l.states[i].Apply(index, chunk); r.Err != nil {
				return false, fmt.Errorf("%w: %w", errRefused, r.Err)
			}
		}
	}
	return true, nil
}

func (l *local) version(_ context.Context, i int) (uint64, error) {
	v, configured := l.states[i].Version()
	if !configured {
		return 0, fmt.Errorf("shard %d is not configured", l.routes[i].Shard)
	}
	return v, nil
}
