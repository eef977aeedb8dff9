//go:build linux

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

const searchJob = smallJob + `
  search:
    strategy: evolution
    seed_sensitivity: true
    generations: 6
    population: 12
    widths: [0, 1, 2, 4, 8]
    rows: [0.5, 1]
    oov: true
    budget: {fraction: 0.4}
    tolerance: 0.001
    pruning: {learning_rate: 0.5, weight: 0.01}
`

// A search ends with the same winner and the same model whatever the cluster, and when
// everything is killed in every stage and goes on from the newest checkpoint in another one, the
// coordinator and a worker between two generations, and a shard's leader while the winner is trained.
func TestSearchFindsTheSameWinnerWhateverIsKilled(t *testing.T) {
	t.Parallel()
	job := writeFile(t, "search.yaml", searchJob)
	alone := start(t, nil, append([]string{"run", job}, process.Alone...)...)
	want := alone.Result(limit)
	if want.Metrics["test"].AUC < 0.6 {
		t.Errorf("test AUC %.4f: nothing was learnt", want.Metrics["test"].AUC)
	}
	r := start(t, nil, "run", job, "--set", "spec.checkpoint.every_steps=20")
	again := func(args ...string) {
		r.KillAll()
		r = startIn(t, r.Workdir, nil, append([]string{"run", "--from-checkpoint"}, args...)...)
	}
	r.HeldWithCheckpoint(50, limit)
	again("--ps", "1", "--replicas", "1", "--shards", "2", "--workers", "1")
	r.HeldLogged("generation=2 ", limit)
	r.Signal(syscall.SIGKILL, r.Children("coordinator")[0], r.Children("worker")[0])
	r.HeldLogged("generation=4 ", limit)
	again("--ps", "3", "--replicas", "3", "--shards", "3")
	// Two epochs of 40 steps for the supernet, one version for the new tables.
	leader, _ := r.HeldPast(90, limit)
	r.Signal(syscall.SIGKILL, leader)
	r.HeldPast(110, limit)
	again("--ps", "2", "--replicas", "1", "--shards", "1")
	got := r.Result(limit)
	if got.ModelHash != want.ModelHash || got.Metrics["test"] != want.Metrics["test"] {
		t.Errorf("model %s with %+v, want %s with %+v", got.ModelHash, got.Metrics["test"], want.ModelHash, want.Metrics["test"])
	}
	report, err := os.ReadFile(filepath.Join(r.Workdir, "report.html"))
	if err != nil || !strings.Contains(string(report), "winner, retrained") {
		t.Errorf("report.html has %d bytes without the winner, error %v", len(report), err)
	}
	if alone.Artifact() != r.Artifact() {
		t.Error("the exported files are others")
	}
	out, _ := cli(t, 0, "predict", "--model", filepath.Join(r.Workdir, "artifact"), "--split", "test", "-o", "json")
	if !strings.Contains(out, `"as_reported": true`) {
		t.Errorf("predicted from the files alone: %.200s", out[max(0, len(out)-200):])
	}
}

// The same of a search that finds clusters of samples: the winner has the network that
// tells the cluster, and the files alone score as was reported.
func TestClustersOfSamplesAreTheSameWhateverIsKilled(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	job := writeFile(t, "search.yaml", smallJob+`
  search:
    strategy: ihas
    budget: {fraction: 0.4}
    gates: {clusters: 3, learning_rate: 0.02, penalty: 0.3, warmup: 0.1}
`)
	alone := start(t, nil, append([]string{"run", job}, process.Alone...)...)
	want := alone.Result(limit)
	if s := want.Search; len(s.Clusters) != 3 || s.Best.Parameters > s.LimitParameters || s.Best.Parameters == 0 {
		t.Errorf("clusters %v, %d weights within %d", s.Clusters, s.Best.Parameters, s.LimitParameters)
	}
	for i, c := range want.Search.Clusters {
		if len(c.Widths) != len(want.Search.Fields) {
			t.Fatalf("cluster %d has the widths %v of %d fields", i, c.Widths, len(want.Search.Fields))
		}
		for f, w := range c.Widths {
			if most := want.Search.Fields[f].Width; w > most {
				t.Errorf("samples of cluster %d see %d of %d dimensions of field %d", i, w, most, f)
			}
		}
	}
	r := start(t, nil, "run", job, "--set", "spec.checkpoint.every_steps=20")
	leader, _ := r.HeldPast(30, limit)
	r.Signal(syscall.SIGKILL, leader)
	r.HeldLogged("generation is scored", limit)
	r.Signal(syscall.SIGKILL, r.Children("coordinator")[0], r.Children("worker")[0])
	r.HeldPast(110, limit)
	r.KillAll()
	r = startIn(t, r.Workdir, nil, "run", "--from-checkpoint", "--ps", "2", "--replicas", "1", "--shards", "2", "--workers", "1")
	got := r.Result(limit)
	if got.ModelHash != want.ModelHash || got.Metrics["test"] != want.Metrics["test"] {
		t.Errorf("model %s with %+v, want %s with %+v", got.ModelHash, got.Metrics["test"], want.ModelHash, want.Metrics["test"])
	}
	if alone.Artifact() != r.Artifact() {
		t.Error("the exported files are others")
	}
	out, _ := cli(t, 0, "predict", "--model", filepath.Join(r.Workdir, "artifact"), "--split", "test", "-o", "json")
	if !strings.Contains(out, `"as_reported": true`) {
		t.Errorf("predicted from the files alone: %.200s", out[max(0, len(out)-200):])
	}
}

// Soft thresholds of single weights drop rows and single dimensions, the same ones on any
// cluster; the tables of the winner have the size that was reported, and the files alone,
// with a byte per weight, score as was reported.
func TestThresholdsOfSingleWeightsDropRowsAndDimensions(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	job := writeFile(t, "search.yaml", smallJob+`
  embedding: {precision: f8}
  search:
    strategy: pep
    retrain_from: supernet
    budget: {fraction: 0.6}
    pruning: {per: value, learning_rate: 0.2}
`)
	alone := start(t, nil, append([]string{"run", job}, process.Alone...)...)
	want := alone.Result(limit)
	stored, dropped, single := int64(0), int64(0), false
	for _, of := range want.Tables {
		if of.Name == "embedding" {
			stored = of.Parameters
		}
	}
	for _, f := range want.Search.Fields {
		dropped += f.Rows - f.Kept
		single = single || len(f.Dims) > 0 && f.Dims[len(f.Dims)-1] >= len(f.Dims)
	}
	if n := want.Search.Best.Parameters; n != stored || n > want.Search.LimitParameters || dropped == 0 || !single {
		t.Errorf("%d weights are reported, of at most %d, and %d stored; %d rows are dropped, dimensions in other places than the first: %v", n, want.Search.LimitParameters, stored, dropped, single)
	}
	r := start(t, nil, "run", job, "--ps", "3", "--replicas", "3", "--shards", "3", "--workers", "2")
	leader, goOn := r.HeldPast(30, limit)
	r.Signal(syscall.SIGKILL, leader)
	goOn()
	if got := r.Result(limit); got.ModelHash != want.ModelHash {
		t.Errorf("model %s, want %s", got.ModelHash, want.ModelHash)
	}
	out, _ := cli(t, 0, "predict", "--model", filepath.Join(r.Workdir, "artifact"), "--split", "test", "-o", "json")
	if !strings.Contains(out, `"as_reported": true`) {
		t.Errorf("predicted from the files alone: %.200s", out[max(0, len(out)-200):])
	}
}

// A supernet that is kept serves other searches: the same one ends with the same model,
// one of a smaller budget with a smaller model.
func TestSearchesShareASupernet(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	job := writeFile(t, "search.yaml", searchJob)
	run := func(args ...string) process.Result {
		t.Helper()
		return start(t, nil, append(append([]string{"run", job}, process.Alone...), args...)...).Result(limit)
	}
	want := run("--set", "spec.search.keep_supernet=true", "--set", "spec.train.restore_best=true", "--set", "spec.checkpoint.keep=1")
	from := want.Search.Checkpoint
	if from == "" {
		t.Fatal("the result does not name the supernet's checkpoint")
	}
	if again := run("--restore", from, "--shards", "2", "--set", "spec.train.restore_best=true"); again.ModelHash != want.ModelHash {
		t.Errorf("model %s from the supernet's checkpoint, want %s", again.ModelHash, want.ModelHash)
	}
	// Without the width 0, which may be best for a model as small as this.
	less := run("--restore", from, "--set", "spec.search.strategy=sensitivity", "--set", "spec.search.budget.fraction=0.2", "--set", "spec.search.widths=[1, 2, 4, 8]")
	if n, limit := less.Search.Best.Parameters, less.Search.LimitParameters; n > limit || limit >= want.Search.LimitParameters || n == 0 {
		t.Errorf("%d weights within %d, the first search had a limit of %d", n, limit, want.Search.LimitParameters)
	}
	// The newest checkpoint is that of the winner.
	r := start(t, nil, append([]string{"run", job, "--restore", filepath.Dir(from), "--set", "spec.search.widths=[1, 2, 4, 8]"}, process.Alone...)...)
	if code := r.Wait(limit); code != 64 || !strings.Contains(r.Stderr.String(), "which is search.checkpoint in result.json") {
		t.Errorf("another search from the winner's checkpoint: exit code %d\n%s", code, r.Stderr.String())
	}
}

// One budget of bytes buys widths, rows and bits: the winner is trained, stored and scored from its
// files as the search has counted it, the same on any cluster, and compared with what else there is
// for the same bytes.
func TestOneBudgetBuysWidthsRowsAndBits(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	job := writeFile(t, "search.yaml", smallJob+`
  search:
    strategy: guided
    seed_sensitivity: true
    generations: 2
    population: 8
    widths: [0, 1, 2, 4, 8]
    rows: [0.5, 1]
    precisions: [int8, int4, int2]
    budget: {fraction: 0.1}
`)
	r := start(t, nil, append([]string{"run", job, "--compare"}, process.Alone...)...)
	want := r.Result(limit)
	var sizes struct {
		Tables, Baselines []struct {
			Name  string
			Bytes int64
		}
		Search struct {
			LimitBytes     int64 `json:"limit_bytes"`
			FullParameters int64 `json:"full_parameters"`
			Best           struct{ Bytes int64 }
		}
	}
	if err := json.Unmarshal(r.Stdout.Bytes(), &sizes); err != nil {
		t.Fatal(err)
	}
	stored := int64(0)
	for _, of := range sizes.Tables {
		if of.Name == "embedding" {
			stored = of.Bytes
		}
	}
	s := sizes.Search
	if n := s.Best.Bytes; n != stored || n > s.LimitBytes || s.LimitBytes != 4*s.FullParameters/10 {
		t.Errorf("%d bytes are reported, of at most %d (full: %d weights), and %d stored", n, s.LimitBytes, s.FullParameters, stored)
	}
	differs := func(bytes int64) bool { return 50*max(bytes-stored, stored-bytes) > stored }
	if len(sizes.Baselines) != 3 || sizes.Baselines[0].Bytes != 4*s.FullParameters || differs(sizes.Baselines[1].Bytes) || differs(sizes.Baselines[2].Bytes) {
		t.Errorf("it is compared with %+v, and has %d bytes", sizes.Baselines, stored)
	}
	if got := start(t, nil, "run", job, "--ps", "2", "--replicas", "1", "--shards", "3", "--workers", "2").Result(limit); got.ModelHash != want.ModelHash {
		t.Errorf("model %s on another cluster, want %s", got.ModelHash, want.ModelHash)
	}
	out, _ := cli(t, 0, "predict", "--model", filepath.Join(r.Workdir, "artifact"), "--split", "test", "-o", "json")
	if !strings.Contains(out, `"as_reported": true`) {
		t.Errorf("predicted from the files alone: %.200s", out[max(0, len(out)-200):])
	}
	if out, _ = cli(t, 0, "search", "explain", filepath.Join(r.Workdir, "result.json")); !strings.Contains(out, " as int") || !strings.Contains(out, "it loses") {
		t.Errorf("explained as\n%s", out)
	}
}
