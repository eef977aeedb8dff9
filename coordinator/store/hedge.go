package store

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// hedgeAfter is how long a call waits before it is sent a second time. Each further copy waits for as long again.
	hedgeAfter = 250 * time.Millisecond
	copiesMax  = 5
)

// hedged repeats a call while it is not answered, and returns the first answer. etcd's client takes its members in turn,
// also one that hangs. The call must do no harm if a copy arrives late.
func hedged[T any](ctx context.Context, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		value T
		err   error
	}
	answers := make(chan answer, copiesMax)
	for copies := 1; ; copies++ {
		go func() {
			value, err := call(ctx)
			answers <- answer{value, err}
		}()
		var late <-chan time.Time
		if copies < copiesMax {
			late = time.After(time.Duration(copies) * hedgeAfter)
		}
		select {
		case a := <-answers:
			return a.value, a.err
		case <-late:
		}
	}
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
