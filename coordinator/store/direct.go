package store

import (
	"context"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	"google.golang.org/grpc"
)

// directCalls lets a client in the server's process make transactions without a connection, which would cost more than they do.
type directCalls struct {
	// mu is held for reading during a call, so that the server does not stop under it.
	mu sync.RWMutex
	// kv is nil while no server runs.
	kv pb.KVServer
}

// open sends the calls to the server that has just started.
func (e *Embedded) open() { e.direct.set(v3rpc.NewQuotaKVServer(e.server.Server)) }

func (d *directCalls) set(kv pb.KVServer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.kv = kv
}

// directClient is a client whose transactions are direct calls, except while the server starts again.
type directClient struct {
	pb.KVClient
	direct *directCalls
}

func (c directClient) Txn(ctx context.Context, r *pb.TxnRequest, options ...grpc.CallOption) (*pb.TxnResponse, error) {
	c.direct.mu.RLock()
	if kv := c.direct.kv; kv != nil {
		defer c.direct.mu.RUnlock()
		return kv.Txn(ctx, r)
	}
	c.direct.mu.RUnlock()
	return c.KVClient.Txn(ctx, r, options...)
}

// callDirectly makes the transactions of a client of this server direct calls.
func (e *Embedded) callDirectly(c *clientv3.Client) {
	c.KV = clientv3.NewKVFromKVClient(directClient{clientv3.RetryKVClient(c), &e.direct}, c)
}
