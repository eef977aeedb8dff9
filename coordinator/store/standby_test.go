package store

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/types"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/credentials/insecure"
)

// startCluster starts an etcd of three members.
func startCluster(t *testing.T) (members [3]*Embedded) {
	t.Helper()
	var peers, all []string
	for i := range members {
		peers = append(peers, "http://"+freeAddress(t))
		all = append(all, fmt.Sprintf("e%d=%s", i, peers[i]))
	}
	errs := make(chan error)
	for i := range members {
		cfg := EmbeddedConfig{Name: fmt.Sprintf("e%d", i), DataDir: filepath.Join(t.TempDir(), "data"), LogFile: filepath.Join(t.TempDir(), "log"),
			ClientURL: "http://127.0.0.1:0", PeerURL: peers[i], InitialCluster: strings.Join(all, ",")}
		go func() {
			var err error
			members[i], err = StartEmbedded(cfg)
			errs <- err
		}()
	}
	for range members {
		if err := <-errs; err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		for _, m := range members {
			m.Close()
		}
	})
	return members
}

// A standby whose member of etcd is cut off from the others leads when the leader has gone.
// Fault E06: the leader dies while a standby's member of etcd is cut off.
func TestStandbyOnAMemberThatIsCutOff(t *testing.T) {
	if testing.Short() {
		t.Skip("etcd takes seconds to notice")
	}
	t.Parallel()
	members := startCluster(t)
	a := openEtcd(t, members[0].ClientURL(), insecure.NewCredentials())
	b := openEtcd(t, members[1].ClientURL(), insecure.NewCredentials()).(*etcdStore)
	// With all members' URLs a watch may be on any of them.
	b.client.Watcher = clientv3.NewWatcher(openEtcd(t, members[2].ClientURL(), insecure.NewCredentials()).(*etcdStore).client)
	first := lead(t, a, "e", "a")
	waits := make(chan Leadership)
	go func() { waits <- campaign(t, b, "b") }()
	for { // until it waits
		if r, err := b.client.Get(testContext(t), "e/", clientv3.WithPrefix()); err != nil {
			t.Fatal(err)
		} else if len(r.Kvs) == 2 {
			break
		}
	}
	third := types.ID(members[2].server.Server.MemberID())
	for _, m := range members[:2] {
		m.server.Server.CutPeer(third)
		members[2].server.Server.CutPeer(types.ID(m.server.Server.MemberID()))
	}
	// While etcd elects a leader of its own this may fail: then the lease runs out.
	if err := first.Resign(testContext(t)); err != nil {
		t.Log(err)
	}
	l := <-waits
	write(t, l, Put("k", nil))
	l.Resign(testContext(t))
}
