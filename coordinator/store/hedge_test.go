package store

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/credentials/insecure"
)

// hanging is a second address of a server. While it is locked, requests pile up in it.
type hanging struct{ sync.RWMutex }

type heldWriter struct {
	io.Writer
	by *hanging
}

func (w heldWriter) Write(b []byte) (int, error) {
	w.by.RLock()
	defer w.by.RUnlock()
	return w.Writer.Write(b)
}

func (h *hanging) forward(t *testing.T, url string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			if out, err := net.Dial("tcp", strings.TrimPrefix(url, "http://")); err == nil {
				defer out.Close()
				go io.Copy(heldWriter{out, h}, in)
				go io.Copy(in, out)
			}
		}
	}()
	return "http://" + l.Addr().String()
}

func TestAHungMemberDeposesNobodyAndItsLateWritesDoNothing(t *testing.T) {
	t.Parallel()
	url := startEmbedded(t).ClientURL()
	var member hanging
	s, err := OpenEtcd([]string{url, member.forward(t, url)}, insecure.NewCredentials(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer closeStore(t, s)
	l := lead(t, s, "election", "a")
	member.Lock()
	var writes int64
	for began := time.Now(); time.Since(began) < leaseTTL; writes++ {
		write(t, l, Put("key", fmt.Append(nil, writes)))
	}
	member.Unlock()
	for range 4 { // behind the late copies, on both connections
		write(t, l, Put("other", nil))
	}
	got, err := s.(*etcdStore).client.Get(testContext(t), "key")
	if err != nil || got.Kvs[0].Version != writes || string(got.Kvs[0].Value) != fmt.Sprint(writes-1) {
		t.Errorf("the key is %v, %v", got, err)
	}
}

func TestACallOutlivesAnElectionInEtcd(t *testing.T) {
	for _, first := range []error{rpctypes.ErrLeaderChanged, rpctypes.ErrNoLeader, rpctypes.ErrTimeout, rpctypes.ErrNoSpace} {
		synctest.Test(t, func(t *testing.T) {
			var calls atomic.Int32
			_, err := hedged(t.Context(), func(context.Context) (int, error) {
				if calls.Add(1) == 1 {
					return 0, first
				}
				return 1, nil
			})
			if (err != nil) != (first == rpctypes.ErrNoSpace) {
				t.Errorf("after %q the call returns %v", first, err)
			}
		})
	}
}
