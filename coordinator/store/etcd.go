package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"

	"github.com/fathom-train/fathom/proto/ctxtime"
)

const (
	// leaseTTL is how long a coordinator that vanished keeps the leadership.
	leaseTTL = 3 * time.Second
	// leaseMargin is how much earlier a leader that cannot renew its lease
	// steps down by itself: it covers the way of the last renewal's answer.
	leaseMargin = 500 * time.Millisecond
	// renewPause is between two renewals of a lease.
	renewPause  = 500 * time.Millisecond
	dialTimeout = 5 * time.Second
	// revokeTimeout bounds the courtesy of giving a lease back; when it fails
	// the lease runs out by itself.
	revokeTimeout = time.Second
)

// reconnect paces attempts to reach a member of etcd; gRPC's own waits begin with a second.
var reconnect = backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1.3, Jitter: 0.2, MaxDelay: time.Second}

// etcdStore is the etcd twin.
type etcdStore struct {
	client *clientv3.Client
}

// OpenEtcd returns a store on the etcd cluster with the given client URLs, all
// connections to it with the credentials. It does not wait for the cluster to be
// reachable. own is the server if it is the only one and runs in this process, and else nil.
func OpenEtcd(endpoints []string, secure credentials.TransportCredentials, own *Embedded) (Store, error) {
	c, err := clientv3.New(clientv3.Config{
		Endpoints:            endpoints,
		DialTimeout:          dialTimeout,
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 3 * time.Second,
		// Members of a cluster reach each other directly. etcd may start at the same time.
		DialOptions: []grpc.DialOption{grpc.WithTransportCredentials(secure), grpc.WithNoProxy(),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: dialTimeout})},
		// Every error is returned to the caller, who logs it.
		Logger: zap.NewNop(),
	})
	if err != nil {
		return nil, fmt.Errorf("open etcd at %s: %w", strings.Join(endpoints, ","), err)
	}
	if own != nil {
		own.callDirectly(c)
	}
	return &etcdStore{client: c}, nil
}

func (s *etcdStore) Get(ctx context.Context, key string) (Entry, error) {
	r, err := get(ctx, s.client, key)
	if err != nil {
		return Entry{}, fmt.Errorf("get %s: %w", key, err)
	}
	if len(r.Kvs) == 0 {
		return Entry{}, ErrNotFound
	}
	return Entry{Key: key, Value: r.Kvs[0].Value}, nil
}

// rangePage bounds one answer: values may be near ValueBytesMax.
const rangePage = 64

func (s *etcdStore) Range(ctx context.Context, prefix string) ([]Entry, error) {
	var all []Entry
	from, end, revision := prefix, clientv3.GetPrefixRangeEnd(prefix), int64(0)
	for {
		r, err := get(ctx, s.client, from, clientv3.WithRange(end), clientv3.WithLimit(rangePage), clientv3.WithRev(revision))
		if err != nil {
			return nil, fmt.Errorf("range %s: %w", prefix, err)
		}
		for _, kv := range r.Kvs {
			all = append(all, Entry{Key: string(kv.Key), Value: kv.Value})
		}
		if !r.More {
			return all, nil
		}
		from, revision = all[len(all)-1].Key+"\x00", r.Header.Revision
	}
}

func (s *etcdStore) Leader(ctx context.Context, election string) (Candidate, error) {
	r, err := get(ctx, s.client, election+"/", clientv3.WithFirstCreate()...)
	if err != nil {
		return Candidate{}, fmt.Errorf("get leader of %s: %w", election, err)
	}
	if len(r.Kvs) == 0 {
		return Candidate{}, ErrNoLeader
	}
	var c Candidate
	if err := json.Unmarshal(r.Kvs[0].Value, &c); err != nil {
		return Candidate{}, fmt.Errorf("decode leader of %s: %w", election, err)
	}
	return c, nil
}

func (s *etcdStore) Close() error {
	if err := s.client.Close(); err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("close etcd client: %w", err)
	}
	return nil
}

func (s *etcdStore) Campaign(ctx context.Context, election string, c Candidate) (Leadership, error) {
	if err := s.evict(ctx, election, c.Node); err != nil {
		return nil, err
	}
	lease, err := hedged(ctx, func(ctx context.Context) (*clientv3.LeaseGrantResponse, error) {
		return s.client.Grant(ctx, int64(leaseTTL/time.Second)) // that of a copy runs out unused
	})
	if err != nil {
		return nil, fmt.Errorf("grant lease: %w", err)
	}
	l := &etcdLeadership{client: s.client, lease: lease.ID, key: fmt.Sprintf("%s/%x", election, lease.ID)}
	l.keep()
	if err := l.win(ctx, election, c); err != nil {
		l.Resign(context.WithoutCancel(ctx))
		return nil, fmt.Errorf("campaign for %s: %w", election, err)
	}
	return l, nil
}

// evict removes what an earlier process of the node left in the election.
func (s *etcdStore) evict(ctx context.Context, election, node string) error {
	r, err := get(ctx, s.client, election+"/", clientv3.WithPrefix())
	if err != nil {
		return fmt.Errorf("get candidates of %s: %w", election, err)
	}
	for _, kv := range r.Kvs {
		var c Candidate
		if json.Unmarshal(kv.Value, &c) == nil && c.Node == node {
			if _, err := transact(ctx, s.client, nil, []clientv3.Op{clientv3.OpDelete(string(kv.Key))}, string(kv.Key)); err != nil {
				return fmt.Errorf("evict earlier candidate %s: %w", kv.Key, err)
			}
		}
	}
	return nil
}

// etcdLeadership is a key bound to a lease. The candidate with the smallest
// create revision leads; that revision is also the fence of its writes.
type etcdLeadership struct {
	client *clientv3.Client
	lease  clientv3.LeaseID
	key    string
	// revision of the key's creation, set by win.
	revision int64
	done     chan struct{}
	cancel   context.CancelFunc

	// writing guards version, that of the key. Every write demands it and raises it, so only one of its copies is applied.
	// It is 0 after a write whose outcome is not known, and later ones are then sent only once.
	writing sync.Mutex
	version int64
}

func (l *etcdLeadership) Term() int64           { return l.revision }
func (l *etcdLeadership) Done() <-chan struct{} { return l.done }

// keep renews the lease until cancel, and closes done as soon as the lease may
// have run out by the monotonic clock.
func (l *etcdLeadership) keep() {
	ctx, cancel := context.WithCancel(l.client.Ctx())
	l.cancel = cancel
	l.done = make(chan struct{})
	go func() {
		defer close(l.done)
		defer cancel()
		limit := time.AfterFunc(leaseTTL-leaseMargin, cancel)
		defer limit.Stop()
		for {
			if !ctxtime.Sleep(ctx, renewPause) {
				return
			}
			_, err := hedged(ctx, func(ctx context.Context) (*clientv3.LeaseKeepAliveResponse, error) {
				return l.client.KeepAliveOnce(ctx, l.lease)
			})
			if errors.Is(err, rpctypes.ErrLeaseNotFound) {
				return
			}
			if err == nil { // any other error is tried again until the limit
				limit.Reset(leaseTTL - leaseMargin)
			}
		}
	}()
}

// win creates the candidate's key and waits until every older one is gone.
func (l *etcdLeadership) win(ctx context.Context, election string, c Candidate) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-l.done:
			cancel(ErrFenced)
		case <-ctx.Done():
		}
	}()
	value, err := json.Marshal(c)
	if err != nil {
		return err
	}
	absent := clientv3.Compare(clientv3.CreateRevision(l.key), "=", 0)
	create := clientv3.OpPut(l.key, string(value), clientv3.WithLease(l.lease))
	put, err := transact(ctx, l.client, []clientv3.Cmp{absent}, []clientv3.Op{create}, l.key)
	if err != nil {
		return err
	}
	l.revision = put.Header.Revision
	if !put.Succeeded { // another copy has come first
		l.revision = put.Responses[0].GetResponseRange().Kvs[0].CreateRevision
	}
	l.version = 1
	for {
		older, err := get(ctx, l.client, election+"/", append(clientv3.WithLastCreate(), clientv3.WithMaxCreateRev(l.revision-1))...)
		if err != nil {
			return err
		}
		if len(older.Kvs) == 0 {
			return nil
		}
		if err := l.waitDeleted(ctx, string(older.Kvs[0].Key), older.Header.Revision); err != nil {
			return err
		}
	}
}

// waitDeleted returns when the key, seen at revision, is gone, or after a while: the member that is watched may hang. A member of etcd that is
// cut off from the others hears of nothing: it must say so, and another one is asked.
func (l *etcdLeadership) waitDeleted(ctx context.Context, key string, revision int64) error {
	watching, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), leaseTTL)
	defer cancel()
	for w := range l.client.Watch(watching, key, clientv3.WithRev(revision+1), clientv3.WithFilterPut()) {
		if err := w.Err(); err != nil && watching.Err() == nil {
			return err
		}
		if len(w.Events) > 0 {
			return nil
		}
	}
	return context.Cause(ctx)
}

func (l *etcdLeadership) Write(ctx context.Context, ops ...Op) error {
	if err := CheckOps(ops); err != nil {
		return err
	}
	fence := clientv3.Compare(clientv3.CreateRevision(l.key), "=", l.revision)
	l.writing.Lock()
	defer l.writing.Unlock()
	version := l.version
	conditions := []clientv3.Cmp{fence}
	puts := []clientv3.Op{clientv3.OpPut(l.key, "", clientv3.WithIgnoreValue(), clientv3.WithIgnoreLease())}
	for _, op := range ops {
		switch op.Kind {
		case OpDelete:
			puts = append(puts, clientv3.OpDelete(op.Key))
		case OpDeleteAll:
			puts = append(puts, clientv3.OpDelete(op.Key, clientv3.WithPrefix()))
		default:
			puts = append(puts, clientv3.OpPut(op.Key, string(op.Value)))
		}
	}
	var r *clientv3.TxnResponse
	var err error
	if version > 0 {
		r, err = transact(ctx, l.client, append(conditions, clientv3.Compare(clientv3.Version(l.key), "=", version)), puts, l.key)
	} else {
		r, err = l.client.Txn(ctx).If(conditions...).Then(puts...).Else(clientv3.OpGet(l.key)).Commit()
	}
	if errors.Is(err, rpctypes.ErrRequestTooLarge) { // its own limit may be lower than ours
		return fmt.Errorf("%w: %w", ErrTooLarge, err)
	}
	if err != nil {
		l.version = 0
		return fmt.Errorf("write %s: %w", ops[0].Key, err)
	}
	if !r.Succeeded {
		mine := r.Responses[0].GetResponseRange().Kvs
		if len(mine) == 0 || mine[0].CreateRevision != l.revision {
			return ErrFenced
		}
		// Only the version differs, so another copy of this write has come first.
	}
	if version > 0 {
		l.version++
	}
	return nil
}

func (l *etcdLeadership) Resign(ctx context.Context) error {
	l.cancel()
	<-l.done
	ctx, cancel := context.WithTimeout(ctx, revokeTimeout)
	defer cancel()
	if _, err := l.client.Revoke(ctx, l.lease); err != nil {
		return fmt.Errorf("revoke lease: %w", err)
	}
	return nil
}
