//go:build linux

package scale

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/ps/checkpoint"
)

// longTailJob has about 600,000 rows, so its search works on a sample. It has counts and a final stage, too.
const longTailJob = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: tail}, spec: {defaults: 2,
  data: {format: synthetic, synthetic: {train_rows: 120000, valid_rows: 20000, test_rows: 10000, categorical: 5, teacher_dim: 2,
      long_tail: true, vocabulary: 2000000000, zipf: 1.0},
    fields: [{name: c1}, {name: c2}, {name: c3}, {name: c4}, {name: c5}, {name: rate, cross: [c1], statistic: target}, {name: pair, cross: [c2, c3]}]},
  model: {name: fm, embedding_dim: 4}, embedding: {min_count: 1}, budget: {serving: 60KB},
  train: {epochs: 1, state_precision: int8, final_stage: {}}}}`

// searched is what a result says of a search.
type searched struct {
	ModelHash string `json:"model_hash"`
	Frontier  frontier.Frontier
	Tables    []struct{ Rows int }
}

// sameFiles fails unless two artifacts have the same weights, byte for byte.
func sameFiles(t *testing.T, got, want string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(want, "[dt]*"))
	must(t, err)
	if len(files) < 2 {
		t.Fatalf("%s has only %v", want, files)
	}
	for _, file := range files {
		a, err := os.ReadFile(filepath.Join(got, filepath.Base(file)))
		must(t, err)
		b, err := os.ReadFile(file)
		must(t, err)
		if !bytes.Equal(a, b) {
			t.Errorf("%s differs from that in %s", file, got)
		}
	}
}

// killWithin kills the workers when a pass has left some of its files, and not all. It returns when those were written.
func (c *cluster) killWithin(pattern string, ranges int) map[string]time.Time {
	var nodes []process.Child
	for _, n := range slices.Concat(c.workers, c.servers) {
		nodes = append(nodes, n.Child())
	}
	written := map[string]time.Time{}
	for end := time.Now().Add(patience()); len(written) == 0; {
		process.Work(c.t, nodes) // and then they stand still
		files, err := filepath.Glob(pattern)
		must(c.t, err)
		if len(files) >= ranges || time.Now().After(end) || c.hasPublished() {
			c.t.Fatalf("%d files match %s", len(files), pattern)
		}
		for _, file := range files {
			info, err := os.Stat(file)
			must(c.t, err)
			written[file] = info.ModTime()
		}
	}
	for _, w := range c.workers {
		if peak := w.kill().peak; peak > workerCap {
			c.t.Errorf("%s has used %.0f MB", w.name, mb(peak))
		}
		w.start()
	}
	process.Signal(c.t, syscall.SIGCONT, nodes[len(c.workers):]...)
	return written
}

func (c *cluster) hasPublished() bool {
	_, err := os.Stat(filepath.Join(c.coordinator.Child().Flag("--publish"), "000001", "report.html"))
	return err == nil
}

const rangedShards = 8

// publishing starts a cluster that trains a job on many shards, and publishes it. in finds files in its checkpoints.
func publishing(t *testing.T, job, models string, more ...string) (c *cluster, in func(pattern string) string) {
	checkpoints := t.TempDir()
	c = startCluster(t, shape{servers: 2, workers: 2, adjust: func(role, _ string, cmd *exec.Cmd) {
		switch role {
		case "coordinator":
			cmd.Args = append(cmd.Args, "--publish", models, "--submit", job, "--set", "spec.checkpoint.dir="+checkpoints,
				"--set", fmt.Sprintf("spec.cluster={ps: 2, workers: 2, replicas: 1, shards: %d}", rangedShards))
			cmd.Args = append(cmd.Args, more...)
		case "ps":
			cmd.Args = append(cmd.Args, "--memory-limit", serverCap)
		}
	}})
	return c, func(pattern string) string { return filepath.Join(checkpoints, "*", "*", pattern) }
}

// published waits for the model. The nodes must have done all the work, and have left no files with a pattern.
func (c *cluster) published(left string) {
	c.until("the model is published", c.hasPublished)
	c.coordinator.kill() // so that its log can be read
	for _, fallback := range []string{"no worker has scored", "exports the whole model", "works on the model itself"} {
		if log := c.coordinator.Stderr.String(); strings.Contains(log, fallback) {
			c.t.Errorf("the nodes have not done all of it:\n%s", process.Tail(log, 3000))
		}
	}
	if files, err := filepath.Glob(left); err != nil || len(files) > 0 {
		c.t.Errorf("left behind: %v, %v", files, err)
	}
}

func TestAnExportIsDividedAndSurvivesKills(t *testing.T) {
	tier.Long(t)
	models := t.TempDir()
	c, in := publishing(t, process.WriteFile(t, "job.yaml", longTailJob), models, "--set", "spec.budget=null", "--set", "spec.train.final_stage=null",
		"--set", "spec.embedding.tables=shared")
	c.killWithin(in("sorted/[0-9a-f]*"), rangedShards)
	c.published(in("sorted/[0-9a-f]*"))
	manifests, err := filepath.Glob(in(checkpoint.ManifestName))
	must(t, err)
	last, whole := filepath.Dir(slices.Max(manifests)), filepath.Join(t.TempDir(), "whole")
	measure(t, nil, "export", "--checkpoint", last, "--out", whole)
	sameFiles(t, filepath.Join(models, "000001"), whole)

	// A damaged range is noticed, and the checkpoint stands in for it.
	b, err := checkpoint.Open(t.Context(), last)
	must(t, err)
	m, err := checkpoint.ReadManifest(t.Context(), b, "")
	must(t, err)
	for i := range m.Files {
		must(t, artifact.SortRange(t.Context(), b, m, i, t.TempDir()))
	}
	ranges, err := filepath.Glob(in("sorted/*"))
	must(t, err)
	content, err := os.ReadFile(ranges[3])
	must(t, err)
	content[len(content)/2] ^= 1
	must(t, os.WriteFile(ranges[3], content, 0o600))
	again := filepath.Join(t.TempDir(), "again")
	measure(t, nil, "export", "--checkpoint", last, "--out", again)
	sameFiles(t, again, whole)

	// predict maps the rows that it needs, and does not read the model.
	written, err := artifact.ReadManifest(whole)
	must(t, err)
	var indexed, all int64
	for _, table := range written.Tables {
		all += table.File.Bytes
		indexed += table.File.Index.Offset
	}
	_, used := measure(t, nil, "predict", "--model", whole, "--split", "test", "--out", os.DevNull)
	if indexed < all/2 || used.read > all/2 {
		t.Errorf("predict has read %d bytes of %d, of which %d have an index", used.read, all, indexed)
	}
}

// The memory of a worker and of a server. e2e/measure/large.py has caps that are below the size of the model.
const workerCap, serverCap = 700 << 20, "80MiB"

func TestASearchIsDividedAndSurvivesKills(t *testing.T) {
	tier.Long(t)
	job, alone := process.WriteFile(t, "job.yaml", longTailJob), t.TempDir()
	said, _ := measure(t, nil, append([]string{"run", job, "--workdir", alone, "-o", "json"}, process.Alone...)...)
	var want searched
	must(t, json.Unmarshal([]byte(said), &want))
	chosen := want.Frontier.Points[want.Frontier.Chosen-1]
	if !chosen.Encoded || chosen.Bytes > 60_000 || chosen.Bytes < 55_000 || math.Abs(float64(chosen.PredictedBytes)/float64(chosen.Bytes)-1) > 0.03 {
		t.Errorf("the exported model is %+v", chosen)
	}

	models := t.TempDir()
	c, in := publishing(t, job, models)
	sampled := c.killWithin(in("search/*.sample-*"), 2*rangedShards)
	c.killWithin(in("search/*.encode-*"), rangedShards)
	c.published(in("search/*.encode-*"))
	sameFiles(t, filepath.Join(models, "000001"), filepath.Join(alone, "artifact"))
	for file, written := range sampled {
		if info, err := os.Stat(file); err != nil || !info.ModTime().Equal(written) {
			t.Errorf("the range %s was done again: %v", file, err)
		}
	}

	// A predicted point keeps its promise, too.
	number := 1 + slices.IndexFunc(want.Frontier.Points, func(p frontier.Point) bool { return p.Predicted })
	said, _ = measure(t, nil, "export", "--model", alone, "--point", fmt.Sprint(number), "--out", filepath.Join(t.TempDir(), "point"), "-o", "json")
	var exported searched
	must(t, json.Unmarshal([]byte(said), &exported))
	got, promised := exported.Frontier.Points[number-1], want.Frontier.Points[number-1]
	if math.Abs(float64(got.Bytes)/float64(promised.Bytes)-1) > 0.05 || math.Abs(got.Score.Value-promised.Score.Value) > 0.001 {
		t.Errorf("point %d is\n%+v\nand was predicted as\n%+v", number, got, promised)
	}

	// The next day holds only some of the rows, and the same ones on any servers.
	var days [2]searched
	for i, cluster := range [][]string{process.Alone, {"--ps", "2", "--replicas", "1", "--shards", "3", "--workers", "1"}} {
		said, _ = measure(t, nil, append([]string{"run", job, "--from", alone, "--keep-shape", "--workdir", t.TempDir(), "-o", "json", "--set", "spec.budget.serving=none",
			"--set", "spec.train.final_stage=null", "--set", "spec.data.synthetic.day=1", "--set", "spec.data.synthetic.train_rows=20000"}, cluster...)...)
		must(t, json.Unmarshal([]byte(said), &days[i]))
	}
	if rows := days[0].Tables[0].Rows; days[0].ModelHash != days[1].ModelHash || rows == 0 || 2*rows > want.Tables[0].Rows {
		t.Errorf("after a day with %d rows, the next one is %+v on one server and %+v on two", want.Tables[0].Rows, days[0], days[1])
	}
}
