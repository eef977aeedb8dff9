package store

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"google.golang.org/grpc/credentials/insecure"
)

// The cluster has dropped the beginning of its log, so a member that rejoins gets a snapshot.
// Nothing is written meanwhile; see nudge. The tests in e2e have real processes and TLS.
func TestEmptyMemberRejoinsAnIdleClusterFromASnapshot(t *testing.T) {
	t.Parallel()
	var urls, initial []string
	for i := range 3 {
		urls = append(urls, "http://"+freeAddress(t))
		initial = append(initial, fmt.Sprintf("etcd-%d=%s", i, urls[i]))
	}
	members := make([]*Embedded, len(urls))
	startEmpty := func(i int) {
		cfg := smallServer(t, t.TempDir())
		cfg.Name, cfg.PeerURL, cfg.InitialCluster = fmt.Sprint("etcd-", i), urls[i], strings.Join(initial, ",")
		e, err := StartEmbeddedContext(testContext(t), cfg)
		if err != nil {
			t.Error(err)
			return
		}
		members[i] = e
		t.Cleanup(func() { e.Close() })
	}
	var all sync.WaitGroup
	for i := range members {
		all.Go(func() { startEmpty(i) })
	}
	if all.Wait(); t.Failed() {
		return
	}
	client := openEtcd(t, members[0].ClientURL(), insecure.NewCredentials()).(*etcdStore).client
	const writers = 200
	for w := range writers {
		all.Go(func() {
			for written, stalls := 0, 0; written <= etcdserver.DefaultSnapshotCount/writers; {
				switch _, err := client.Put(testContext(t), fmt.Sprint("k", w), "v"); {
				case err == nil:
					written++
				case errors.Is(err, rpctypes.ErrTimeout) && stalls < 5: // a busy disk can stall the members for seconds
					stalls++
				default:
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	for i := range members {
		members[i].Close()
		if startEmpty(i); t.Failed() {
			return
		}
		if got, _ := filepath.Glob(filepath.Join(members[i].config.Dir, "member/snap/*.snap")); len(got) == 0 {
			t.Errorf("etcd-%d has received no snapshot", i)
		}
		if got, err := openEtcd(t, members[i].ClientURL(), insecure.NewCredentials()).Range(testContext(t), "k"); err != nil || len(got) != writers {
			t.Errorf("etcd-%d has %d of %d keys: %v", i, len(got), writers, err)
		}
	}
}

func TestMemberMustBeInItsCluster(t *testing.T) {
	cfg := smallServer(t, t.TempDir())
	cfg.InitialCluster = "a=http://127.0.0.1:1,b=http://127.0.0.1:2"
	if _, err := StartEmbedded(cfg); err == nil || !strings.Contains(err.Error(), `--initial-cluster has no member "etcd-0"`) {
		t.Errorf("error %v", err)
	}
}
