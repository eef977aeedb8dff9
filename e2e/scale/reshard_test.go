//go:build linux

package scale

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// growing is a job whose table gains rows in every step.
func growing(t *testing.T, name string, records int) string {
	return fmt.Sprintf(`apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: %s}
spec:
  defaults: none
  data: {format: synthetic, synthetic: {train_rows: %d, numeric: 0, categorical: 2, vocabulary: 1000000, zipf: 0.5, teacher_dim: 1}}
  model: {name: fm, embedding_dim: 256}
  train: {epochs: 1, batch_size: 64, lanes: 2, optimizer: {name: adam, learning_rate: 0.001}}
  cluster: {replicas: 1, shards: 1}
  checkpoint: {dir: %q}
`, name, records, t.TempDir())
}

// resharding is what fathom reshard and fathom status print of one.
type resharding struct {
	State, Why     string
	From, To, Step int
}

func (c *cluster) resharding(job string) resharding {
	var s struct{ Resharding resharding }
	must(c.t, json.Unmarshal([]byte(c.cli("status", job, "-o", "json")), &s))
	return s.Resharding
}

// One command spreads a running job over servers that have joined since it began, and the model is the same.
func TestReshardingKeepsTheModel(t *testing.T) {
	records := sized(2048, 100_000)
	c := startCluster(t, shape{servers: 1, workers: 1})
	c.submit(growing(t, "calm", records))
	want := c.result("calm").ModelHash

	// The workers stand still until the wish is stored, so that the job cannot end before.
	if !*full {
		c.workers[0].kill()
	}
	c.submit(growing(t, "grown", records))
	c.addServer()
	c.addServer()
	c.until("the servers have joined", func() bool { return c.coordinator.metrics()[`fathom_coordinator_nodes{role="ps"}`] == 3 })
	if *full {
		c.until("most of the job is trained", func() bool { return c.step() > records/64*3/4 })
	} else {
		c.cli("reshard", "grown", "--shards", "6", "--wait=false")
		c.workers[0].start()
	}
	held, begun := sumOf(c.servers[0].metrics(), "fathom_ps_state_bytes"), time.Now()
	var r resharding
	if *full {
		must(t, json.Unmarshal([]byte(c.cli("reshard", "grown", "--shards", "6", "-o", "json")), &r))
		t.Logf("resharding %.0f MB took %v", held/1e6, time.Since(begun).Round(100*time.Millisecond))
	}
	got := c.result("grown").ModelHash
	if r = c.resharding("grown"); got != want || r.State != "done" || r.From != 1 || r.To != 6 || r.Step == 0 {
		t.Errorf("model %s, want %s; resharding %+v", got, want, r)
	}
	for _, s := range c.servers {
		if sumOf(s.metrics(), "fathom_ps_state_bytes") == 0 {
			t.Errorf("%s holds nothing", s.name)
		}
	}
}

// The one shard of a job would outgrow its server, and so the coordinator spreads it over all three.
func TestShardsGrowBeforeAServerIsFull(t *testing.T) {
	tier.CI(t)
	records := sized(8192, 100_000)
	limit := records * 2 * 3200 * 9 / 10 // a little less than all rows take
	start := func(coordinatorFlags ...string) *cluster {
		flags := map[string][]string{"ps": {"--memory-limit", fmt.Sprint(limit)}, "coordinator": coordinatorFlags}
		return startCluster(t, shape{servers: 3, workers: 1, adjust: func(role, _ string, cmd *exec.Cmd) { cmd.Args = append(cmd.Args, flags[role]...) }})
	}
	c := start()
	c.submit(growing(t, "wide", records), "--set", "spec.cluster.shards=3")
	want := c.result("wide").ModelHash

	c.submit(growing(t, "grows", records))
	got := c.result("grows").ModelHash
	r := c.resharding("grows")
	if got != want || r.State != "done" || r.To < 3 || !strings.Contains(r.Why, "of its memory limit") {
		t.Errorf("model %s, want %s; resharding %+v", got, want, r)
	}
	t.Logf("with a limit of %.0f MB: %+v, of %d steps", mb(int64(limit)), r, records/64)

	// Without a place for the checkpoint the same job does not fit. Only a coordinator's own job can lack one.
	stuck := process.WriteFile(t, "job.yaml", growing(t, "stuck", records))
	c = start("--submit", stuck, "--set", "spec.checkpoint=null", "--set", "spec.cluster.ps=3", "--set", "spec.cluster.workers=1")
	p := process.Start(t, c.command("cli", "watch", "stuck", "--coordinator", c.address()))
	if code := p.Wait(patience()); code == 0 || !strings.Contains(p.Stderr.String()+p.Stdout.String(), "at least as many shards") {
		t.Errorf("exit code %d:\n%s%s", code, p.Stdout.String(), p.Stderr.String())
	}
}
