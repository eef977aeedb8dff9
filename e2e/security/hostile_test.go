//go:build linux

package security

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
)

// What strangers and broken members may cost a process at the most.
const hostileBytesMax = 256 << 20

// A running cluster is sent everything that does not belong there: the job goes
// on to the model it would have given, and no process grows without bound.
// Fault H01: a message of 4 GiB.
// Fault H04: a message that unpacks without end.
// Fault H05: 2,000 calls at once.
// Fault H11: a header of 1 MiB.
// Fault H13: random bytes.
func TestHostileInputChangesNothing(t *testing.T) {
	tier.CI(t)
	// Not parallel: behind the thousands of goroutines of this one, other tests miss the 5 s that a handshake may take.
	want := undisturbed(t, smallJob, epochs)
	r := start(t, nil, "run", writeFile(t, "small.yaml", smallJob), "--set", epochs)
	server, atFullSpeed := r.SlowBetween(5, 100, limit)
	groups, err := os.ReadDir(filepath.Join(server.Flag("--data-dir"), "groups"))
	if err != nil || len(groups) == 0 {
		t.Fatalf("groups: %v, %v", groups, err)
	}
	everyone := r.Everyone()
	before := map[int]int64{}
	for _, c := range everyone {
		before[c.PID] = memory(t, c.PID, "VmRSS")
	}

	var entries sync.WaitGroup
	entries.Go(func() { hugeEntry(t, server.Flag("--listen"), groups[0].Name(), r.member("ps-0")) })
	attack(t, r.ports(server)...)
	entries.Wait()
	attack(t, r.metrics(r.Child("worker")))
	for _, c := range everyone {
		peak := memory(t, c.PID, "VmHWM")
		t.Logf("%s: %d MiB before, at most %d", c.Flag("--name"), before[c.PID]>>20, peak>>20)
		if peak == 0 {
			t.Errorf("%s has ended", c.Flag("--name"))
		}
		if peak-before[c.PID] > hostileBytesMax {
			t.Errorf("%s has grown by %d MiB", c.Flag("--name"), (peak-before[c.PID])>>20)
		}
	}
	atFullSpeed()
	if got := r.Result(limit); got.ModelHash != want.ModelHash {
		t.Errorf("model hash %s, want %s", got.ModelHash, want.ModelHash)
	}
}

// attack does all that can be done to the ports at once, and wants them to serve afterwards.
func attack(t *testing.T, ports ...port) {
	var attacks sync.WaitGroup
	for _, p := range ports {
		for _, do := range p.attacks() {
			attacks.Go(func() { do(t) })
		}
	}
	attacks.Wait()
	for _, p := range ports {
		p.serves(t)
	}
}

// metrics is the port of a process for HTTP.
func (r *run) metrics(c process.Child) port {
	return port{address: c.Flag("--metrics"), self: r.member("admin"), path: "/healthz"}
}

// ports are one of every kind that servers, coordinators and etcd listen at.
func (r *run) ports(server process.Child) []port {
	r.T.Helper()
	coordinator, etcd := r.Child("coordinator"), r.Child("etcd")
	host := func(url string) string { return strings.TrimPrefix(url, "https://") }
	return []port{
		{address: server.Flag("--listen"), self: r.member("worker-0"), method: proto.ParameterServer_Push_FullMethodName},
		{address: coordinator.Flag("--listen"), self: r.member("worker-0"), method: proto.Control_List_FullMethodName},
		{address: host(etcd.Flag("--client-url")), self: r.member("coordinator"), method: "/etcdserverpb.KV/Range"},
		{address: host(etcd.Flag("--peer-url")), self: r.member("etcd"), path: "/version"},
		r.metrics(server), r.metrics(coordinator), r.metrics(etcd),
	}
}

// member loads the certificate of a process of the run.
func (r *run) member(name string) *identity.Source {
	r.T.Helper()
	self, err := identity.Load(filepath.Join(r.Workdir, "credentials", name), nil)
	if err != nil {
		r.T.Fatal(err)
	}
	return self
}

// hugeEntry announces a log entry of 4 GiB to a raft group, as a server that was
// taken over may, and goes silent, or away.
func hugeEntry(t *testing.T, address, group string, self *identity.Source) {
	for range 20 {
		conn := dial(t, address, self.Client("127.0.0.1", identity.PS), func(net.Conn) error { return nil })
		if conn == nil {
			return
		}
		name := group + "/0"
		message := append([]byte{1, byte(len(name))}, name...)
		message = append(message, 0)                                                    // AppendEntries, in msgpack:
		message = append(message, "\x81\xa7Entries\xdd\xff\xff\xff\xff\x81\xa4Data"...) // 2^32-1 entries, of the first
		message = append(message, "\xc6\xff\xff\xff\xff"...)                            // as many bytes
		message = append(message, make([]byte, 1<<20)...)
		if _, err := conn.Write(message); err != nil {
			conn.Close()
			continue // hung up on already
		}
		defer conn.Close()
	}
}

// memory is what the process has in memory (VmRSS), or had at the most (VmHWM); 0
// when it has ended.
func memory(t *testing.T, pid int, which string) int64 {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, which+":"); ok {
			kib, err := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			return kib << 10
		}
	}
	return 0
}
