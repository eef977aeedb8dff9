//go:build linux

package scale

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/process"
)

var full = flag.Bool("scale.full", false, "measure at large sizes")

func TestMain(m *testing.M) {
	os.Unsetenv("GOGC") // the limits on memory are for the default
	os.Exit(process.Main(m))
}

// sized returns small, or large with -scale.full.
func sized[T any](small, large T) T {
	if *full {
		return large
	}
	return small
}

// patience is when something has failed that does not come.
func patience() time.Duration { return sized(process.Limit, 3*time.Hour) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shape says what a cluster consists of.
type shape struct {
	servers, workers int
	bucket           *bucket // whose keys the processes get, if any
	// adjust may change the command of a process before it starts. role is coordinator, ps or worker.
	adjust func(role, name string, cmd *exec.Cmd)
}

// cluster is a coordinator with its own etcd, servers and workers, each a process on the loopback.
type cluster struct {
	shape
	t                *testing.T
	dir              string // has the data directory of every server, under its name
	next             func() (address string)
	coordinator      *node
	servers, workers []*node
}

// node is one process of a cluster.
type node struct {
	*process.Process
	c          *cluster
	role, name string
	args       []string
	http       string
}

// startCluster returns when the coordinator knows all servers and workers. Each worker has one thread and a data cache of its own.
func startCluster(t *testing.T, s shape) *cluster {
	t.Helper()
	c := &cluster{shape: s, t: t, dir: t.TempDir()}
	_, c.next = process.Loopback(t)
	c.coordinator = c.start("coordinator", "coordinator", "--listen", c.next(), "--embedded-etcd", filepath.Join(c.dir, "etcd"))
	for range s.servers {
		c.addServer()
	}
	for range s.workers {
		c.addWorker()
	}
	c.until("all processes have joined", func() bool {
		m := c.coordinator.metrics()
		return int(m[`fathom_coordinator_nodes{role="ps"}`]) == s.servers && int(m[`fathom_coordinator_nodes{role="worker"}`]) == s.workers
	})
	return c
}

func (c *cluster) address() string { return c.coordinator.args[1] }

func (c *cluster) addServer() *node {
	name := fmt.Sprintf("ps-%d", len(c.servers))
	n := c.start("ps", name, "--listen", c.next(), "--data-dir", filepath.Join(c.dir, name), "--coordinator", c.address())
	c.servers = append(c.servers, n)
	return n
}

func (c *cluster) addWorker() *node {
	n := c.start("worker", fmt.Sprintf("worker-%d", len(c.workers)), "--threads", "1", "--coordinator", c.address())
	c.workers = append(c.workers, n)
	return n
}

func (c *cluster) start(role, name string, args ...string) *node {
	n := &node{c: c, role: role, name: name, args: args, http: c.next()}
	n.start()
	return n
}

// start starts the process, or starts it again after kill.
func (n *node) start() {
	c := n.c
	cmd := c.command(n.name, slices.Concat([]string{n.role, "--name", n.name, "--metrics", n.http}, n.args)...)
	if c.adjust != nil {
		c.adjust(n.role, n.name, cmd)
	}
	n.Process = process.Start(c.t, cmd)
}

func (c *cluster) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(process.Binary(c.t), append(args, "--insecure")...)
	cmd.Env = append(cmd.Environ(), "FATHOM_DATA_CACHE="+filepath.Join(c.dir, "cache-"+name))
	if c.bucket != nil {
		cmd.Env = append(cmd.Env, c.bucket.env(name)...)
	}
	return cmd
}

// kill ends the process at once, and returns what it has used.
func (n *node) kill() usage {
	u := n.usage()
	must(n.c.t, n.Cmd.Process.Kill())
	<-n.Done
	return u
}

func (n *node) usage() usage { return usageOf(n.c.t, n.Cmd.Process.Pid) }

// metrics returns the samples of /metrics by name and labels, or none if the process does not answer.
func (n *node) metrics() map[string]float64 {
	answer, err := (&http.Client{Timeout: time.Minute}).Get("http://" + n.http + "/metrics")
	if err != nil {
		return nil
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return nil
	}
	all := map[string]float64{}
	for line := range strings.Lines(string(text)) {
		if i := strings.LastIndex(line, " "); strings.HasPrefix(line, "fathom_") {
			all[line[:i]], err = strconv.ParseFloat(strings.TrimSpace(line[i:]), 64)
			must(n.c.t, err)
		}
	}
	return all
}

// cli runs a command that talks to the coordinator, and returns its output.
func (c *cluster) cli(args ...string) string {
	c.t.Helper()
	p := process.Start(c.t, c.command("cli", append(args, "--coordinator", c.address())...))
	if code := p.Wait(patience()); code != 0 {
		c.t.Fatalf("%v: exit code %d\n%s", args, code, p.Stderr.String())
	}
	return p.Stdout.String()
}

// submit submits a job for the cluster's servers and workers. more are further flags, such as --set.
func (c *cluster) submit(job string, more ...string) {
	c.t.Helper()
	c.cli(append([]string{"submit", process.WriteFile(c.t, "job.yaml", job),
		"--set", fmt.Sprint("spec.cluster.ps=", c.shape.servers), "--set", fmt.Sprint("spec.cluster.workers=", c.shape.workers)}, more...)...)
}

// result waits until the job of this name has succeeded.
func (c *cluster) result(job string) (r process.Result) {
	c.t.Helper()
	must(c.t, json.Unmarshal([]byte(c.cli("watch", job, "-o", "json")), &r))
	return r
}

// step is the step of the job that is being trained, as the coordinator knows it.
func (c *cluster) step() int {
	return int(sumOf(c.coordinator.metrics(), "fathom_coordinator_job_step"))
}

// sumOf adds up a metric over its labels.
func sumOf(metrics map[string]float64, name string) (sum float64) {
	for key, v := range metrics {
		if key == name || strings.HasPrefix(key, name+"{") {
			sum += v
		}
	}
	return sum
}

// until waits for a condition.
func (c *cluster) until(what string, holds func() bool) {
	c.t.Helper()
	tick, end := time.Tick(100*time.Millisecond), time.After(patience())
	for !holds() {
		select {
		case <-tick:
		case <-c.coordinator.Done:
			c.t.Fatalf("the coordinator ended before this held: %s", what)
		case <-end:
			c.t.Fatalf("not within %v: %s", patience(), what)
		}
	}
}
