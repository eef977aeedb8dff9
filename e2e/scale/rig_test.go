//go:build linux

package scale

import (
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// The instruments see what is known to happen: a worker trains on all files of a bucket, and so does a single command.
func TestTheInstrumentsCount(t *testing.T) {
	tier.CI(t)
	dir := t.TempDir()
	size := criteo{records: 4096, files: 2, group: 1000}.write(t, dir)
	b := startBucket(t, dir)
	job := criteoJob(b.url("data"))
	if _, u := measure(t, b.env("inspect"), "data", "inspect", process.WriteFile(t, "job.yaml", job)); u.read < size || u.peak == 0 || b.of("inspect").read < size {
		t.Errorf("inspecting %d bytes: %v; the bucket counts %+v", size, u, b.of("inspect"))
	}

	c := startCluster(t, shape{servers: 1, workers: 1, bucket: b})
	c.workers[0].kill()
	worker, server := c.addWorker(), c.servers[0]
	before := server.usage()
	c.submit(job, "--set", "spec.cluster.replicas=1", "--set", "spec.model.hidden=[16]", "--set", "spec.train.batch_size=1024")
	c.result("criteo")
	if got := b.of(worker.name); got.read < size || b.of(server.name).read != 0 {
		t.Errorf("of %d bytes the worker has read %+v, and the server %+v", size, got, b.of(server.name))
	}
	if u, pushed := server.usage().since(before), sumOf(server.metrics(), "fathom_ps_push_bytes_total"); pushed == 0 || float64(u.read) < pushed || u.received == 0 {
		t.Errorf("%.0f bytes were pushed to the server, which has %v", pushed, u)
	}
}
