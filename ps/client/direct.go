package client

import (
	"context"

	"github.com/fathom-train/fathom/ps/wire"
)

// Server is a parameter server in the client's process (ps.Server). It reads and writes the client's arrays, so nothing is encoded
// or copied on the way. A call that it refuses is repeated over the network, where the client waits, retries and reports as always.
type Server interface {
	Node() string
	Version(run uint64, shard uint32) (uint64, error)
	Pull(ctx context.Context, req *wire.PullRequest, to [][]float32) error
	Push(ctx context.Context, header wire.PushHeader, push *wire.PushBuilder) error
}

// UseServer makes the client call a server directly for the shards that have their only replica there. It must come before the
// first pull or push.
func (c *Client) UseServer(s Server) { c.server = s }

// direct reports whether the calls for a shard go to the server in this process.
func (c *Client) direct(route Route) bool {
	return c.server != nil && len(route.Members) == 1 && route.Members[0].Node == c.server.Node()
}
