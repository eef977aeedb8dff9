//go:build linux

package scale

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// usualPage is about the bytes of a page of pyarrow or Spark, which end it at 20,000 records.
const usualPage = 80_000

// rationed puts a gate in front of a bucket: the requests of a client that has read limit(client) bytes wait.
func rationed(t *testing.T, b *bucket) (setLimit func(func(client string) int64)) {
	var limit atomic.Pointer[func(string) int64]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, credential, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
		client, _, _ := strings.Cut(credential, "/")
		for tick := time.Tick(50 * time.Millisecond); limit.Load() != nil && b.of(client).read >= (*limit.Load())(client); {
			select {
			case <-tick:
			case <-r.Context().Done():
				return
			}
		}
		b.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	b.endpoint = server.URL
	return func(f func(string) int64) {
		if limit.Store(&f); f == nil {
			limit.Store(nil)
		}
	}
}

// withoutDiskCache gives a process a disk cache that holds nothing.
func withoutDiskCache(t *testing.T) func(role, name string, cmd *exec.Cmd) {
	dir := t.TempDir()
	return func(_, name string, cmd *exec.Cmd) {
		cmd.Env = append(cmd.Env, "FATHOM_DATA_CACHE="+filepath.Join(dir, name)+",1")
	}
}

// meter tells what the workers have read from a bucket since it was last asked.
type meter struct {
	c    *cluster
	seen map[string]traffic
}

// most returns the most bytes that a worker has read, and the requests of all.
func (m *meter) most() (bytes, requests int64) {
	for _, w := range m.c.workers {
		now := m.c.bucket.of(w.name)
		bytes, requests = max(bytes, now.read-m.seen[w.name].read), requests+now.requests-m.seen[w.name].requests
		m.seen[w.name] = now
	}
	return bytes, requests
}

// check fails if a worker has read more than 1.3 times its share of size bytes.
func (m *meter) check(what string, size int64) {
	m.c.t.Helper()
	bytes, requests := m.most()
	ratio := float64(bytes) * float64(len(m.c.workers)) / float64(size)
	m.c.t.Logf("%s: a worker has read at most %.1f MB, %.2f times its share; %d requests in all", what, mb(bytes), ratio, requests)
	if ratio > 1.3 {
		m.c.t.Errorf("%s: %.2f times the share", what, ratio)
	}
}

// checkWithTest is check for an epoch and a test over size bytes each. An idle worker takes blocks of the test from a slower one,
// so the shares of that are a matter of speed. But each worker reads its share of the epoch, and none repeats another's.
func (m *meter) checkWithTest(size int64) {
	m.c.t.Helper()
	var all int64
	for _, w := range m.c.workers {
		read := m.c.bucket.of(w.name).read - m.seen[w.name].read
		if share := size / int64(len(m.c.workers)); read < share*9/10 {
			m.c.t.Errorf("%s has read %.1f MB, and its share of the epoch is %.1f", w.name, mb(read), mb(share))
		}
		all += read
	}
	ratio := float64(all) / float64(2*size)
	m.c.t.Logf("epoch and test: the workers have read %.2f times the data", ratio)
	if ratio > 1.3 {
		m.c.t.Errorf("epoch and test: %.2f times the data", ratio)
	}
}

func (c *cluster) untilDataAreOpen(workers []*node) {
	c.t.Helper()
	c.until("the workers have opened the data", func() bool {
		return !slices.ContainsFunc(workers, func(w *node) bool { return sumOf(w.metrics(), "fathom_dataset_rows") == 0 })
	})
}

// sharedFlags make a job's steps cheap, and its data many shuffle windows. The gate is off, because it reads files again on one node.
func sharedFlags(name string, lanes int) []string {
	var flags []string
	for _, set := range []string{"metadata.name=" + name, "spec.cluster.ps=1", "spec.cluster.replicas=1", "spec.cluster.shards=1", "spec.model={name: lr}",
		"spec.gate.enabled=false", "spec.train.batch_size=8192", fmt.Sprint("spec.train.lanes=", lanes), fmt.Sprint("spec.data.shuffle_window_rows=", sized(1<<15, 1<<20))} {
		flags = append(flags, "--set", set)
	}
	return flags
}

// Workers without a disk cache divide the first pass and the epoch. A second job needs no first pass, and neither do workers
// that take the place of others in its middle, with a new coordinator. There are fewer of them in the end, and the model is the same.
func TestEachWorkerReadsItsShare(t *testing.T) {
	tier.Long(t)
	dir, workers := t.TempDir(), sized(3, 8)
	records := sized(400_000, 10_000_000)
	size := criteo{records: records, files: 2, group: sized(10_000, 1<<20), page: usualPage, ids: 1000}.write(t, dir)
	b := startBucket(t, dir)
	limit := rationed(t, b)
	job := criteoJob(b.url("data"))
	c := startCluster(t, shape{workers: workers, bucket: b, adjust: withoutDiskCache(t)})
	m := &meter{c, map[string]traffic{}}
	t.Logf("%.0f MB for %d workers", mb(size), workers)

	c.submit(job, sharedFlags("first", workers)...)
	c.untilDataAreOpen(c.workers) // there is no server yet
	m.check("first pass", size)
	server := c.addServer()
	want := c.result("first").ModelHash
	m.check("epoch", size)
	t.Logf("a worker: %v", c.workers[0].usage())

	// The second job stands still in its middle.
	seen := maps.Clone(m.seen)
	limit(func(client string) int64 { return seen[client].read + size/int64(workers)*6/10 })
	c.submit(job, sharedFlags("second", workers)...)
	c.until("the second job trains without a first pass", func() bool {
		return c.step() >= records/8192/5 && strings.Contains(c.cli("status", "second"), "training")
	})
	// A new worker needs the rows of its lane's window, and the pages that they begin and end in.
	c.replaceWorkers(server, limit, size, sized(size/4, size/20))
	c.workers[0].kill()
	limit(nil)
	if got := c.result("second").ModelHash; got != want {
		t.Errorf("model %s, want %s", got, want)
	}
}

// What a new worker reads does not grow with the data. Here they are large, and only a few steps are trained.
func TestANewWorkerTrainsAfterOnePercent(t *testing.T) {
	if !*full {
		t.Skip("needs -scale.full; TestEachWorkerReadsItsShare replaces workers on small data")
	}
	const workers, copies = 8, 9
	dir := t.TempDir()
	size := copies * criteo{records: 4_000_000, page: usualPage}.write(t, dir)
	for i := 1; i < copies; i++ {
		must(t, os.Link(filepath.Join(dir, "train-000.parquet"), filepath.Join(dir, fmt.Sprintf("train-%03d.parquet", i))))
	}
	b := startBucket(t, dir)
	limit := rationed(t, b)
	c := startCluster(t, shape{workers: workers, bucket: b, adjust: withoutDiskCache(t)})
	c.submit(criteoJob(b.url("data")), sharedFlags("large", workers)...)
	c.untilDataAreOpen(c.workers)
	(&meter{c, map[string]traffic{}}).check("first pass", size)
	t.Logf("%.0f MB; a worker: %v; the coordinator: %v", mb(size), c.workers[0].usage(), c.coordinator.usage())
	server := c.addServer()
	c.until("the job trains", func() bool { return c.step() >= 10 })
	c.replaceWorkers(server, limit, size, size/100)
}

// replaceWorkers kills the coordinator and all workers of a job, and lets new workers read allowed bytes of its size each, with
// which they must get to training.
func (c *cluster) replaceWorkers(server *node, limit func(func(string) int64), size, allowed int64) {
	t, workers := c.t, len(c.workers)
	must(t, server.Cmd.Process.Signal(syscall.SIGSTOP)) // until every new worker has its lane
	for _, n := range append(slices.Clone(c.workers), c.coordinator) {
		n.kill()
	}
	limit(func(string) int64 { return allowed })
	c.coordinator.start()
	for range workers {
		c.addWorker()
	}
	c.workers = c.workers[workers:]
	c.untilDataAreOpen(c.workers)
	if bytes, _ := (&meter{c, map[string]traffic{}}).most(); bytes > size/100 {
		t.Errorf("a new worker has read %d of %d bytes to open the data", bytes, size)
	}
	must(t, server.Cmd.Process.Signal(syscall.SIGCONT))
	var most int64
	waiting := slices.Clone(c.workers)
	c.until(fmt.Sprintf("all new workers train after reading %d of %d bytes", allowed, size), func() bool {
		waiting = slices.DeleteFunc(waiting, func(w *node) bool {
			trains := w.metrics()[`fathom_trainer_stage_seconds_count{stage="compute"}`] > 0
			if trains {
				most = max(most, c.bucket.of(w.name).read)
			}
			return trains
		})
		return len(waiting) == 0
	})
	t.Logf("a new worker trains after reading at most %.1f MB, %.2f %% of the data", mb(most), 100*float64(most)/float64(size))
}

// A single file of text is divided by its bytes, and so are the splits that are held out of it. A worker that dies in the first
// pass leaves its piece to the others, and a changed file is indexed again.
func TestTextIsReadByShares(t *testing.T) {
	tier.CI(t)
	dir, workers := t.TempDir(), sized(3, 8)
	path := filepath.Join(dir, "train.csv")
	writeClicks(t, path, shuffled(clicks(sized(600_000, 8_000_000), 1)))
	info, err := os.Stat(path)
	must(t, err)
	size := info.Size()
	b := startBucket(t, dir)
	limit := rationed(t, b)
	job := clicksJob(b.url("data"))
	flags := func(name string) []string {
		return append(sharedFlags(name, workers), "--set", "spec.data.holdout={test: 0.48}")
	}
	c := startCluster(t, shape{workers: workers, bucket: b, adjust: withoutDiskCache(t)})
	m := &meter{c, map[string]traffic{}}

	c.submit(job, flags("first")...)
	c.untilDataAreOpen(c.workers)
	m.check("first pass", size)
	c.addServer()
	want := c.result("first")
	m.checkWithTest(size)

	must(t, os.Chtimes(path, time.Time{}, info.ModTime().Add(time.Second)))
	victim := c.workers[0]
	stuck := b.of(victim.name).read + 200_000 // more than the listing and the header
	limit(func(client string) int64 {
		if client == victim.name {
			return stuck
		}
		return 1 << 62
	})
	c.submit(job, flags("second")...)
	c.until("a worker is in its piece", func() bool { return b.of(victim.name).read >= stuck })
	victim.kill()
	if got := c.result("second"); got.ModelHash != want.ModelHash || got.Metrics["test"] != want.Metrics["test"] || got.Metrics["test"].AUC < 0.6 {
		t.Errorf("%+v, want %+v", got, want)
	}
}
