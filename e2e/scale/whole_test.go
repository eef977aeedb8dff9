//go:build linux

package scale

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// One epoch over files in a bucket, with the default optimizer, lanes, batch size and shards. The model is narrow, so that two
// processors get through 100 million records.
func TestAWholeRunSurvivesKills(t *testing.T) {
	tier.Long(t)
	for _, records := range sized([]int{60_000}, []int{10_000_000, 100_000_000}) {
		t.Run(fmt.Sprint(records), func(t *testing.T) {
			dir := t.TempDir()
			data := criteo{records: records, files: max(2, records/2_500_000), group: 1 << 17, ids: 1_000_000}
			size := data.write(t, dir)
			data.records, data.files, data.prefix, data.seed = records/100, 1, "valid", 1
			size += data.write(t, dir)
			hash := wholeRun(t, dir, records, size, true)
			if records < 100_000_000 && wholeRun(t, dir, records, size, false) != hash {
				t.Error("the undisturbed run has another hash")
			}
		})
	}
}

// wholeRun trains on three servers and four workers, of which one each is killed, or else on one of each.
func wholeRun(t *testing.T, dir string, records int, size int64, disturbed bool) (hash string) {
	b := startBucket(t, dir)
	s := shape{servers: 1, workers: 1, bucket: b}
	if disturbed {
		s.servers, s.workers = 3, 4
	}
	c := startCluster(t, s)
	began := time.Now()
	c.submit(criteoJob(b.url("data")), "--set", "spec.data.valid=[valid-*.parquet]", "--set", "spec.model={name: fm, embedding_dim: 4}",
		"--set", "spec.defaults=2", "--set", "spec.train={epochs: 1}", "--set", fmt.Sprint("spec.cluster.replicas=", s.servers))
	c.until("training has begun", func() bool { return c.step() > 0 })
	firstStep := time.Since(began)
	var lines []string
	tell := func(name string, u usage) {
		lines = append(lines, fmt.Sprintf("%s: %v; %.0f MB from the bucket", name, u, mb(b.of(strings.Fields(name)[0]).read)))
	}
	if disturbed {
		var status struct{ Steps int }
		must(t, json.Unmarshal([]byte(c.cli("status", "criteo", "-o", "json")), &status))
		steps := status.Steps
		c.until("a quarter is trained", func() bool { return c.step() >= steps/4 })
		tell("ps-0 until it is killed", c.servers[0].kill())
		c.servers[0].start()
		c.until("half is trained", func() bool { return c.step() >= steps/2 })
		tell("worker-0 until it is killed", c.workers[0].kill())
		c.workers = c.workers[1:]
		c.workers = append(c.workers, c.start("worker", "replacement", "--threads", "1", "--coordinator", c.address()))
	}
	r := c.result("criteo")
	took := time.Since(began)
	for _, n := range slices.Concat([]*node{c.coordinator}, c.servers, c.workers) {
		tell(n.name, n.kill())
	}
	t.Logf("%d records in %.0f MB: first step after %.0f s, done after %.0f s, AUC %.4f, %d parameters, hash %s\n%s", records, mb(size),
		firstStep.Seconds(), took.Seconds(), r.Metrics["valid"].AUC, r.Tables[0].Parameters, r.ModelHash, strings.Join(lines, "\n"))
	if r.Metrics["valid"].AUC < 0.6 {
		t.Error("nothing was learned")
	}
	return r.ModelHash
}
