//go:build linux

package scale

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/job/cost"
)

// inOwnNetwork runs the test again in a network namespace, and reports whether this is that run.
func inOwnNetwork(t *testing.T) bool {
	const marker = "FATHOM_TEST_OWN_NETWORK"
	if os.Getenv(marker) != "" {
		return true
	}
	_, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	cmd := exec.CommandContext(t.Context(), process.Binary(t), "-test.v", "-scale.full", "-test.run="+t.Name()+"/"+subtests)
	cmd.Env = append(cmd.Environ(), marker+"=1")
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = t.Output(), t.Output(), &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	must(t, cmd.Run())
	return false
}

// configure runs a script in the network namespace of a process. Every namespace routes the addresses 127.200.0.0/24
// like any others, so that the processes need no certificates.
func configure(t *testing.T, pid int, script string, args ...any) {
	t.Helper()
	if out, err := exec.Command("nsenter", "-n", "-t", fmt.Sprint(pid), "sh", "-ec", fmt.Sprintf(script, args...)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

const ownLoopback = `echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet
ip link set lo up; ip address del 127.0.0.1/8 dev lo; ip address add 127.0.0.1/32 dev lo
`

// slowLinks returns what puts every server and worker on a machine of its own, whose link to a switch carries so many
// bytes a second in each direction.
func slowLinks(t *testing.T, rate int) func(role, name string, cmd *exec.Cmd) {
	// Small packets go first, or heartbeats would wait behind gradients far longer than on a fast link.
	const shape = `tc qdisc add dev %[1]s root handle 1 htb default 3
tc class add dev %[1]s parent 1: classid 1:1 htb rate %[2]dbps burst 4k cburst 4k quantum 1514
tc class add dev %[1]s parent 1:1 classid 1:2 htb rate 8kbit ceil %[2]dbps cburst 4k quantum 1514 prio 0
tc class add dev %[1]s parent 1:1 classid 1:3 htb rate 8kbit ceil %[2]dbps cburst 4k quantum 1514 prio 1
tc filter add dev %[1]s parent 1: protocol ip u32 match u16 0 0xfe00 at 2 flowid 1:2
`
	configure(t, os.Getpid(), "ip link add name switch address 02:00:00:00:00:01 type bridge; ip address add 127.200.0.254/24 dev switch scope global; ip link set switch up")
	t.Cleanup(func() { configure(t, os.Getpid(), "ip link del switch") })
	nsenter, err := exec.LookPath("nsenter")
	must(t, err)
	machines := 0
	return func(role, name string, cmd *exec.Cmd) {
		if role == "coordinator" {
			return
		}
		machines++
		keeper := exec.Command("sleep", "infinity")
		keeper.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		pid, host := process.Start(t, keeper).Cmd.Process.Pid, fmt.Sprint("127.200.0.", machines)
		configure(t, os.Getpid(), "ip link add name %[1]s type veth peer name eth0 netns %[3]d; ip link set %[1]s master switch up\n"+shape, fmt.Sprint("port", pid), rate, pid)
		configure(t, pid, ownLoopback+"ip address add %[3]s/24 dev eth0 scope global; ip link set eth0 up gso_max_segs 1; ip route add default via 127.200.0.254\n"+shape, "eth0", rate, host)
		for i, arg := range cmd.Args {
			if arg == "--listen" || arg == "--metrics" {
				_, port, _ := strings.Cut(cmd.Args[i+1], ":")
				cmd.Args[i+1] = host + ":" + port
			}
		}
		cmd.Path, cmd.Args = nsenter, append([]string{nsenter, "-n", "-t", fmt.Sprint(pid)}, cmd.Args...)
	}
}

// carried returns the bytes that every link has carried, for both directions.
func carried(t *testing.T) (bytes []float64) {
	text, err := os.ReadFile("/proc/net/dev")
	must(t, err)
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); strings.HasPrefix(words[0], "port") {
			for _, word := range []string{words[1], words[9]} {
				n, err := strconv.ParseFloat(word, 64)
				must(t, err)
				bytes = append(bytes, n)
			}
		}
	}
	return bytes
}

// The links are so slow that they bound a step, and not the processors, which all machines share here.
func TestTheCostModelPredictsSlowNetworks(t *testing.T) {
	if !*full {
		t.Skip("it measures time, and needs root, ip and tc: run it with -scale.full")
	}
	if !inOwnNetwork(t) {
		return
	}
	configure(t, os.Getpid(), ownLoopback+"ip route add local 127.64.0.0/10 dev lo") // for process.Loopback
	const rate, warm, steps = 1_000_000, 4, 16
	for _, c := range []struct{ workers, servers, replicas, batch, hidden, depth int }{
		{1, 4, 1, 512, 128, 1},
		{3, 4, 1, 512, 128, 1}, // without relays
		{4, 4, 1, 512, 128, 1},
		{8, 4, 1, 512, 128, 1},
		{8, 4, 3, 512, 128, 1},
		{8, 4, 3, 512, 128, 0},
		{8, 4, 3, 4096, 32, 1},  // mostly rows
		{16, 8, 3, 512, 128, 1}, // shaping so many links needs idle cores
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			dir := t.TempDir()
			criteo{records: (warm + steps + 4) * c.batch}.write(t, dir)
			settings := strings.Fields(fmt.Sprintf("spec.train.lanes=%d spec.train.batch_size=%d spec.train.pipeline_depth=%d spec.model.hidden=[%d] spec.cluster.ps=%d spec.cluster.shards=%[5]d spec.cluster.replicas=%d",
				c.workers, c.batch, c.depth, c.hidden, c.servers, c.replicas))
			j, err := job.Parse("job.yaml", []byte(criteoJob(dir)), settings)
			must(t, err)
			// Of a frame of 1,514 bytes, TCP has 1,448.
			want, err := cost.StepOf(j, cost.Machines{Cores: 1, Link: rate * 1448 / 1514, Disk: 100e6, RoundTrip: 0.2e-3}, c.workers, c.servers, c.servers)
			must(t, err)

			cluster := startCluster(t, shape{servers: c.servers, workers: c.workers, adjust: slowLinks(t, rate)})
			cluster.submit(criteoJob(dir), sets(settings...)...)
			reach := func(step int) (at int, when time.Time) {
				cluster.until(fmt.Sprint("step ", step), func() bool { at = cluster.step(); return at >= step })
				return at, time.Now()
			}
			first, began := reach(warm)
			bytes := carried(t)
			last, ended := reach(first + steps)
			for i, now := range carried(t) {
				bytes[i] = now - bytes[i]
			}
			got := ended.Sub(began).Seconds() / float64(last-first)
			t.Logf("a step takes %.2f s, of which the busiest link works %.2f s; estimated: %.2f s, bound by %s",
				got, slices.Max(bytes)/rate/float64(last-first), want.Seconds, want.Bound)
			if got > 1.5*want.Seconds || want.Seconds > 1.5*got {
				t.Error("the estimate is off by more than half")
			}
		})
	}
}
