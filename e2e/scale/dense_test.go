//go:build linux

package scale

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// sets turns job settings into flags.
func sets(settings ...string) (flags []string) {
	for _, s := range settings {
		flags = append(flags, "--set", s)
	}
	return flags
}

// unevenness is the largest of the numbers over their mean.
func unevenness(v []float64) float64 {
	sum := 0.0
	for _, x := range v {
		sum += x
	}
	return slices.Max(v) * float64(len(v)) / sum
}

// metric returns a metric of every node.
func metric(nodes []*node, name string) (values []float64) {
	for _, n := range nodes {
		values = append(values, sumOf(n.metrics(), name))
	}
	return values
}

// Batches are small here, so that the dense tensors are nearly all of the traffic. That is the hardest case.
func TestNoServerIsHot(t *testing.T) {
	tier.CI(t)
	const batch = 512
	workers, servers, steps := sized(8, 16), sized(4, 8), sized(6, 16)
	dir := t.TempDir()
	criteo{records: steps * batch}.write(t, dir)
	job := criteoJob(dir)
	settings := []string{fmt.Sprint("spec.train.lanes=", workers), fmt.Sprint("spec.train.batch_size=", batch), sized("spec.model.hidden=[200, 16]", "spec.model.hidden=[400, 400, 400]")}
	c := startCluster(t, shape{servers: servers, workers: workers})
	// On a busy machine replicas elect other leaders, which moves the slices. So the small run has one.
	c.submit(job, sets(append(settings, fmt.Sprint("spec.cluster.replicas=", sized(1, 3)), fmt.Sprint("spec.cluster.shards=", servers))...)...)
	if got, want := c.result("criteo").ModelHash, process.Undisturbed(t, job, settings...).ModelHash; got != want {
		t.Errorf("model hash %s, want that of one worker and one server, %s", got, want)
	}
	// A worker that has waited for seconds pulls the weights from their shard.
	onTime := slices.Max(metric(c.servers, "fathom_ps_pulls_total")) <= float64((workers+1)*(steps+1))
	for _, name := range []string{"fathom_ps_push_bytes_total", "fathom_ps_pull_bytes_total"} {
		bytes := metric(c.servers, name)
		t.Logf("%s: the busiest server has %.2f MB a step, %.2f times the mean", name, slices.Max(bytes)/1e6/float64(steps), unevenness(bytes))
		if unevenness(bytes) > 1.5 && (*full || onTime || name == "fathom_ps_push_bytes_total") {
			t.Errorf("%s of the servers: %.0f", name, bytes)
		}
	}
	var received, sent []float64
	for _, s := range c.servers {
		u := s.usage()
		received, sent = append(received, float64(u.received)), append(sent, float64(u.sent))
	}
	t.Logf("with replication, the busiest server receives %.2f and sends %.2f times the mean, and its log takes %.2f MB a step",
		unevenness(received), unevenness(sent), slices.Max(metric(c.servers, "fathom_replica_applied_bytes_total"))/1e6/float64(steps))
}

func TestAWorkerPullsOnceAndPushesWholeBranches(t *testing.T) {
	const steps, shards = 16, 2
	dir := t.TempDir()
	criteo{records: steps * 512}.write(t, dir)
	c := startCluster(t, shape{servers: 1, workers: 3})
	c.submit(criteoJob(dir), sets("spec.train.lanes=32", "spec.train.batch_size=512", "spec.model.hidden=[16]", "spec.cluster.replicas=1", fmt.Sprint("spec.cluster.shards=", shards))...)
	c.result("criteo")
	m := c.servers[0].metrics()
	pushes, pulls := sumOf(m, "fathom_ps_pushes_total")/steps/shards, sumOf(m, "fathom_ps_pulls_total")/steps/shards
	t.Logf("3 workers with 32 lanes: %.2f pushes and %.2f pulls for a shard in a step", pushes, pulls)
	// On a busy machine a late lane gets a second worker, who repeats some calls.
	if helped := sumOf(c.coordinator.metrics(), "fathom_coordinator_lanes_overtaken_total"); helped == 0 && (pushes > 5.9 || pulls > 3.9) {
		t.Error("want 5 pushes and 3 pulls")
	}
}

// The share of a worker's processor time that more cores cannot divide, from its profile.
func TestLittleOfAWorkerIsSerial(t *testing.T) {
	if !*full {
		t.Skip("it needs a long profile, and go tool pprof: run it with -scale.full")
	}
	dir, profiles := t.TempDir(), t.TempDir()
	criteo{records: 1 << 18}.write(t, dir)
	c := startCluster(t, shape{servers: 1, workers: 1, adjust: func(role, _ string, cmd *exec.Cmd) {
		if role == "worker" {
			cmd.Args = append(cmd.Args, "--profile", profiles, "--threads", "2")
		}
	}})
	c.submit(criteoJob(dir), sets("spec.train.lanes=16", "spec.train.batch_size=16384", "spec.cluster.replicas=1")...)
	c.result("criteo")
	must(t, c.workers[0].Cmd.Process.Signal(syscall.SIGTERM))
	c.workers[0].Wait(patience())
	files, err := filepath.Glob(filepath.Join(profiles, "*cpu*"))
	must(t, err)
	traces, err := exec.Command("go", append([]string{"tool", "pprof", "-traces"}, files...)...).Output()
	must(t, err)

	// The first kind that a stack names counts. What none names is taken to be serial.
	kinds := []struct{ name, functions string }{
		{"lanes", `computeLanes|\(\*Trainer\)\.load\b|compute/gemm`},
		{"reading files", `worker/dataset`},
		{"calls to shards", `pullShard|pushShard|google.golang.org/grpc`},
		{"garbage collector", `runtime\.(gcBgMarkWorker|bgsweep|bgscavenge)`},
		{"serial", ``},
	}
	spent, total := make([]time.Duration, len(kinds)), time.Duration(0)
	for _, trace := range regexp.MustCompile(`-+\+-+\n`).Split(string(traces), -1)[1:] {
		if words := strings.Fields(trace); len(words) > 0 {
			took, err := time.ParseDuration(words[0])
			must(t, err)
			for i, kind := range kinds {
				if regexp.MustCompile(kind.functions).MatchString(trace) {
					spent[i], total = spent[i]+took, total+took
					break
				}
			}
		}
	}
	for i, kind := range kinds {
		t.Logf("%s: %.1f %% of %v", kind.name, 100*spent[i].Seconds()/total.Seconds(), total)
	}
	if spent[len(kinds)-1] >= total/50 {
		t.Error("want a serial share below 2 %")
	}
}
