package store

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	// hedgeAfter is how long a call waits before it is repeated. Each further round waits for twice as long.
	hedgeAfter  = 250 * time.Millisecond
	hedgeRounds = 4
)

// hedged repeats a call while it is not answered, and returns the first answer. etcd's client takes its members in turn,
// also one that hangs, so each round has two copies. The call must do no harm if a copy arrives late.
func hedged[T any](ctx context.Context, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		value T
		err   error
	}
	answers := make(chan answer, 1+2*hedgeRounds)
	send := func() {
		value, err := call(ctx)
		answers <- answer{value, err}
	}
	go send()
	late := time.After(hedgeAfter)
	for round := 0; ; {
		select {
		case a := <-answers:
			if !unavailable(a.err) || round == hedgeRounds {
				return a.value, a.err
			}
		case <-late:
			go send()
			go send()
			round++
			if round < hedgeRounds {
				late = time.After(hedgeAfter << round)
			}
		}
	}
}

// unavailable reports whether one member's connection has broken, or etcd is electing a leader. The client's own errors have a
// code, but no gRPC status.
func unavailable(err error) bool {
	var own interface{ Code() codes.Code }
	return status.Code(err) == codes.Unavailable || errors.As(err, &own) && own.Code() == codes.Unavailable
}

func get(ctx context.Context, c *clientv3.Client, key string, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	return hedged(ctx, func(ctx context.Context) (*clientv3.GetResponse, error) { return c.Get(ctx, key, options...) })
}

// transact runs some operations if conditions hold, and else reads a key.
func transact(ctx context.Context, c *clientv3.Client, conditions []clientv3.Cmp, ops []clientv3.Op, key string) (*clientv3.TxnResponse, error) {
	return hedged(ctx, func(ctx context.Context) (*clientv3.TxnResponse, error) {
		return c.Txn(ctx).If(conditions...).Then(ops...).Else(clientv3.OpGet(key)).Commit()
	})
}
