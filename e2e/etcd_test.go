//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/proto/identity"
)

// etcdCluster is three members of `fathom etcd` that share a certificate, as on Kubernetes.
type etcdCluster struct {
	t                       *testing.T
	issue                   func(role, name string) string
	next                    func() string
	credentials             string
	clients, peers, metrics []string
	dirs                    []string
	running                 [3]*fathomRun
	asPeer, asAdmin         *http.Client
}

func newEtcdCluster(t *testing.T) *etcdCluster {
	host, next := process.Loopback(t)
	c := &etcdCluster{t: t, issue: authority(t, host), next: next}
	c.credentials = c.issue("etcd", "etcd")
	client := func(credentials string) *http.Client {
		self, err := identity.Load(credentials, slog.Default())
		if err != nil {
			t.Fatal(err)
		}
		client, _ := self.HTTP()
		client.Timeout = 10 * time.Second
		return client
	}
	c.asPeer, c.asAdmin = client(c.credentials), client(c.issue("admin", "ann"))
	for range c.running {
		c.clients, c.peers = append(c.clients, "https://"+next()), append(c.peers, "https://"+next())
		c.metrics, c.dirs = append(c.metrics, next()), append(c.dirs, filepath.Join(t.TempDir(), "data"))
	}
	return c
}

func (c *etcdCluster) start(members ...int) {
	for _, i := range members {
		c.running[i] = start(c.t, nil, "etcd", "--name", fmt.Sprint("etcd-", i), "--data-dir", c.dirs[i], "--credentials", c.credentials,
			"--client-url", c.clients[i], "--peer-url", c.peers[i], "--metrics", c.metrics[i],
			"--initial-cluster", fmt.Sprintf("etcd-0=%s,etcd-1=%s,etcd-2=%s", c.peers[0], c.peers[1], c.peers[2]))
	}
}

// stop signals a member and returns its exit code.
func (c *etcdCluster) stop(i int, s syscall.Signal) int {
	c.t.Helper()
	if err := c.running[i].Cmd.Process.Signal(s); err != nil {
		c.t.Fatal(err)
	}
	return c.running[i].Wait(limit)
}

// lose kills a member and gives it an empty volume. It returns the old one.
func (c *etcdCluster) lose(i int) (volume string) {
	c.stop(i, syscall.SIGKILL)
	volume, c.dirs[i] = c.dirs[i], filepath.Join(c.t.TempDir(), "data")
	return volume
}

// await waits for a condition, while member i runs.
func (c *etcdCluster) await(i int, what string, holds func() bool) {
	c.t.Helper()
	for end := time.After(limit); !holds(); {
		select {
		case <-c.running[i].Done:
			c.t.Fatalf("etcd-%d ended before this held: %s", i, what)
		case <-end:
			c.t.Fatalf("etcd-%d: not within %v: %s", i, limit, what)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// bodyOf is the answer to a GET; empty unless its status is 200.
func bodyOf(client *http.Client, url string) string {
	response, err := client.Get(url)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return ""
	}
	return string(body)
}

func (c *etcdCluster) awaitReady(members ...int) {
	c.t.Helper()
	for _, i := range members {
		c.await(i, "it is ready", func() bool { return bodyOf(c.asAdmin, "https://"+c.metrics[i]+"/readyz") != "" })
	}
}

// awaitWaiting waits until an empty member has logged the reason, and checks that it has stored nothing.
func (c *etcdCluster) awaitWaiting(i int, reason string) {
	c.t.Helper()
	c.await(i, "it logs "+reason, func() bool { return strings.Contains(bodyOf(c.asAdmin, "https://"+c.metrics[i]+"/logs"), reason) })
	if c.has(i, "member") {
		c.t.Fatalf("etcd-%d has started etcd", i)
	}
}

func (c *etcdCluster) has(i int, file string) bool {
	_, err := os.Stat(filepath.Join(c.dirs[i], file))
	return err == nil
}

type etcdMember struct {
	ID        uint64
	PeerURLs  []string
	IsLearner bool
}

// member is member i as another one knows it; the zero value: not at all.
func (c *etcdCluster) member(i, knownBy int) etcdMember {
	c.t.Helper()
	var all []etcdMember
	c.await(knownBy, "it lists the members", func() bool { return json.Unmarshal([]byte(bodyOf(c.asPeer, c.peers[knownBy]+"/members")), &all) == nil })
	if at := slices.IndexFunc(all, func(m etcdMember) bool { return m.PeerURLs[0] == c.peers[i] }); at >= 0 {
		return all[at]
	}
	return etcdMember{}
}

// ask runs a command against a coordinator that is started for it, and so knows only what etcd has.
func (c *etcdCluster) ask(args ...string) string {
	c.t.Helper()
	address := c.next()
	coordinator := start(c.t, nil, "coordinator", "--name", "c", "--listen", address, "--etcd", strings.Join(c.clients, ","), "--checkpoint-dir", c.t.TempDir(), "--credentials", c.issue("coordinator", "c"))
	at := []string{"--coordinator", address, "--credentials", c.issue("admin", "ann")}
	awaitLeader(c.t, at)
	out, _ := cli(c.t, 0, append(args, at...)...)
	process.Signal(c.t, syscall.SIGKILL, coordinator.Process.Child())
	return out
}

// Every member in turn loses its volume, and a job outlives them all. The first is also killed
// at every stage of its return.
// Fault E11: a member of etcd loses its volume.
func TestEtcdMembersWithEmptyVolumesRejoin(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	c := newEtcdCluster(t)
	c.start(2, 0)
	c.awaitWaiting(0, "etcd-1 does not answer")
	c.start(1)
	c.awaitReady(0, 1, 2)
	c.ask("submit", writeFile(t, "small.yaml", smallJob))

	for i := range 3 {
		witness := (i + 1) % 3
		former := c.member(i, witness).ID
		c.lose(i)
		c.start(i)
		if i == 0 {
			for _, stage := range []func() bool{
				func() bool { return c.member(0, witness).ID != former },
				func() bool { return c.member(0, witness).ID != 0 },
				func() bool { return c.has(0, "member/wal") },
				func() bool { return c.has(0, "member/snap/db") },
			} {
				c.await(0, "it comes to the next stage", stage)
				c.stop(0, syscall.SIGKILL)
				c.start(0)
			}
		}
		c.awaitReady(i)
		if m := c.member(i, i); m.ID == former || m.ID == 0 || m.IsLearner {
			t.Fatalf("etcd-%d had the ID %d and is ready as %+v", i, former, m)
		}
	}
	if jobs := c.ask("list"); !strings.Contains(jobs, "small") {
		t.Errorf("the job is gone:\n%s", jobs)
	}
}

// Two empty members neither form a cluster nor join, whether the third answers or not. When
// one of the volumes is found again, the other member returns by itself.
// Fault E12: most members of etcd lose their volumes.
func TestEtcdWithALostMajorityWaits(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	c := newEtcdCluster(t)
	c.start(0, 1, 2)
	c.awaitReady(0, 1, 2)
	c.ask("submit", writeFile(t, "small.yaml", smallJob))
	c.stop(0, syscall.SIGKILL)
	volume := c.lose(1)
	c.lose(2)

	c.start(1, 2)
	c.awaitWaiting(1, "etcd-0 does not answer")
	c.awaitWaiting(2, "etcd-0 does not answer")
	c.start(0)
	for _, i := range []int{1, 2} {
		c.awaitWaiting(i, "2 of 3 members have lost their data (etcd-1, etcd-2): the majority is lost, and `fathom recover`")
	}
	for _, i := range []int{0, 1} { // one waits with data, one without
		if code := c.stop(i, syscall.SIGTERM); code != 0 {
			t.Errorf("etcd-%d was stopped while it waited: exit code %d", i, code)
		}
	}

	c.dirs[1] = volume
	c.start(0, 1)
	c.awaitReady(0, 1, 2)
	if jobs := c.ask("list"); !strings.Contains(jobs, "small") {
		t.Errorf("the job is gone:\n%s", jobs)
	}
}
