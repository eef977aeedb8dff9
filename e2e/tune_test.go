//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
)

// tunedJob trains briefly, and with so few records that the mean of several models is better than each.
const tunedJob = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: clicks}
spec:
  defaults: none
  data: {format: csv, train: [%s], valid: [%s], test: [%s], fields: [{name: user}, {name: item}, {name: city}]}
  model: {embedding_dim: 4, hidden: [8]}
  train: {epochs: 3, batch_size: 256, lanes: 1, pipeline_depth: 1, optimizer: {name: adam, learning_rate: 0.05}}
  cluster: {shards: 1}
`

// tuned is what must be the same in every tuning of a job with a budget in trials.
type tuned struct {
	Trials []struct {
		Changes, Outcome string
		Sets             []string
		Curve            []float64
		ModelHash        string `json:"model_hash"`
	}
	Best, Ensemble struct {
		Trials    []int
		ModelHash string `json:"model_hash"`
		Metrics   map[string]struct{ AUC, LogLoss float64 }
	}
	files map[string]string
}

func tune(t *testing.T, dir string, args ...string) (r tuned) {
	t.Helper()
	out, events := cli(t, 0, append([]string{"tune", "--workdir", dir, "-o", "json"}, args...)...)
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(events, `"test"`) {
		t.Errorf("trials tell of the test split: %s", events)
	}
	r.files = map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if top, _, _ := strings.Cut(path, "/"); err != nil || e.IsDir() || !slices.Contains([]string{"best.yaml", "artifact", "ensemble"}, top) {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, path))
		r.files[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func writeTunedJob(t *testing.T) string {
	taste := func(item, city int) float64 { return float64(3*((item+city)%2)) - 1.5 } // which lr cannot learn
	return writeFile(t, "job.yaml", fmt.Sprintf(tunedJob, clicks(t, 1, 1500, taste), clicks(t, 2, 2000, taste), clicks(t, 3, 500, taste)))
}

func TestTuningIsTheSameAfterInterruptionsAndOnAnyCluster(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job, dir := writeTunedJob(t), t.TempDir()
	want := tune(t, dir, job, "--trials", "5", "--workers", "1")
	if len(want.Trials) != 5 || want.Trials[1].Changes != "model=lr" || want.Trials[2].Changes != "model=fm" ||
		want.Ensemble.Metrics["valid"].AUC <= want.Best.Metrics["valid"].AUC || want.Ensemble.Metrics["test"].AUC < 0.6 {
		t.Fatalf("trials %+v\nbest %+v\nensemble %+v", want.Trials, want.Best, want.Ensemble)
	}
	if got := start(t, nil, "run", filepath.Join(dir, "best.yaml")).Result(limit); got.ModelHash != want.Best.ModelHash || got.Metrics["test"].AUC != want.Best.Metrics["test"].AUC {
		t.Errorf("the best job gives %+v, its trial %+v", got, want.Best)
	}
	if !judge(t, "predict", "--model", filepath.Join(dir, "ensemble"), "--split", "test").AsReported {
		t.Error("predict gives the ensemble another score than tune did")
	}
	same := func(what string, got tuned) {
		t.Helper()
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s the result or the files differ:\n%+v %+v\nwant\n%+v %+v", what, got.Trials, got.Ensemble, want.Trials, want.Ensemble)
		}
	}

	// The first trial is interrupted while it waits for a worker, and the second command is killed.
	host, next := process.Loopback(t)
	client, peer, address := "https://"+next(), "https://"+next(), next()
	issue := authority(t, host)
	start(t, nil, "etcd", "--name", "etcd", "--data-dir", t.TempDir(), "--client-url", client, "--peer-url", peer, "--credentials", issue("etcd", "etcd"))
	start(t, nil, "coordinator", "--name", "c", "--listen", address, "--etcd", client, "--credentials", issue("coordinator", "c"))
	start(t, nil, "ps", "--name", "ps-0", "--listen", next(), "--data-dir", t.TempDir(), "--coordinator", address, "--credentials", issue("ps", "ps-0"))
	at := []string{"--coordinator", address, "--credentials", issue("admin", "me")}
	awaitLeader(t, at)
	listed := func(phase string) bool {
		out, _ := cli(t, 0, append([]string{"list"}, at...)...)
		return strings.Contains(out, phase)
	}
	dir = t.TempDir()
	shared := slices.Concat([]string{"--ps", "1", "--shards", "2", "--workers", "1"}, at)
	r := start(t, nil, slices.Concat([]string{"tune", job, "--trials", "3", "--workdir", dir}, shared)...)
	r.until("the first trial is there", func() bool { return listed("starting") })
	if _, said := cli(t, 64, "tune", "--resume", "--workdir", dir); !strings.Contains(said, "another fathom tune") {
		t.Errorf("a second tuning in the directory says: %s", said)
	}
	if err := r.Cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := r.Wait(limit); code != 130 || !strings.Contains(r.Stderr.String(), "tune --resume") || listed("starting") {
		t.Fatalf("exit code %d, and the trial is not cancelled or nothing says how to resume", code)
	}
	r = start(t, nil, slices.Concat([]string{"tune", "--resume", "--workdir", dir}, shared)...)
	r.until("the first trial is there again", func() bool { return listed("starting") })
	if err := r.Cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	r.Wait(limit)
	start(t, nil, "worker", "--name", "worker-0", "--coordinator", address, "--credentials", issue("worker", "worker-0"))
	tune(t, dir, append([]string{"--resume"}, shared...)...)
	same("begun on a running cluster and extended on a local one,", tune(t, dir, "--resume", "--trials", "5", "--workers", "2"))
}

func TestTuningSurvivesFailedTrialsAndTooLittleTime(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	// The network diverges, which lr and fm do not have.
	_, said := cli(t, 1, "tune", writeTunedJob(t), "--workdir", dir, "--time", "1ms", "--set", "spec.model.hidden=[8, 8, 8]",
		"--set", "spec.train.dense_optimizer={name: adam, learning_rate: 1e20}")
	if !strings.Contains(said, "larger --time") {
		t.Errorf("without time, it says: %s", said)
	}
	if _, said := cli(t, 64, "run", writeTunedJob(t), "--from", dir); !strings.Contains(said, "no best model yet") {
		t.Errorf("a warm start from an unfinished tuning says: %s", said)
	}
	// At that rate, the bias of lr and fm is useless too, so the best model is held back.
	out, _ := cli(t, 65, "tune", "--workdir", dir, "-o", "json", "--resume", "--trials", "3", "--ensemble", "1")
	var r tuned
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatal(err)
	}
	if r.Trials[0].Outcome != "failed" || r.Trials[1].Outcome != "done" || r.Best.ModelHash == "" || r.Ensemble.ModelHash != "" {
		t.Errorf("trials %+v, best %+v, ensemble %+v", r.Trials, r.Best, r.Ensemble)
	}
}

func TestATuningRefusesOtherRecordsAndGivesAWarmStart(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	taste := func(item, _ int) float64 { return float64(item%3) - 1 }
	dir, train, valid := t.TempDir(), clicks(t, 1, 600, taste), clicks(t, 2, 600, taste)
	r := tune(t, dir, writeFile(t, "job.yaml", fmt.Sprintf(tunedJob, train, valid, "")), "--trials", "3")
	for file, want := range map[string]string{"result.json": `"feature_importance"`, "report.html": "linear baseline"} {
		if text, err := os.ReadFile(filepath.Join(dir, file)); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %s: %v", file, want, err)
		}
	}
	move := func(from, to string) {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	for _, file := range []string{train, valid} {
		move(file, file+".old")
		move(clicks(t, 3, 600, taste), file)
		if _, said := cli(t, 64, "tune", "--resume", "--trials", "4", "--workdir", dir); !strings.Contains(said, "data have changed") {
			t.Errorf("with as many other records, it says: %s", said)
		}
		move(file+".old", file)
	}
	if again := tune(t, dir, "--resume"); !reflect.DeepEqual(again, r) {
		t.Errorf("with the first records again, the trials are %+v, want %+v", again.Trials, r.Trials)
	}
	if _, said := cli(t, 0, "run", filepath.Join(dir, "best.yaml"), "--from", dir, "--verbose", "--workdir", t.TempDir()); !strings.Contains(said, r.Best.ModelHash) {
		t.Errorf("the warm start does not name the best model %s: %s", r.Best.ModelHash, said)
	}
}

// TestATuningDeliversNoModelThatLosesToAConstant: the test records contradict all others.
func TestATuningDeliversNoModelThatLosesToAConstant(t *testing.T) {
	t.Parallel()
	taste := func(sign float64) func(item, city int) float64 {
		return func(_, city int) float64 { return sign * float64(6*(city%2)-3) }
	}
	job := writeFile(t, "job.yaml", fmt.Sprintf(tunedJob, clicks(t, 1, 1000, taste(1)), clicks(t, 2, 300, taste(1)), clicks(t, 3, 600, taste(-1))))
	dir := filepath.Join(t.TempDir(), "tuned")
	if _, said := cli(t, 65, "tune", job, "--workdir", dir, "--trials", "3", "--page", "off"); !strings.Contains(said, "that of a constant prediction") {
		t.Error(said)
	}
	for name, wanted := range map[string]bool{"report.html": true, "candidate/manifest.json": true, "artifact": false, "ensemble": false} {
		if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != wanted {
			t.Errorf("%s is wanted: %t, but: %v", name, wanted, err)
		}
	}
	if _, said := cli(t, 64, "predict", "--model", dir, "--split", "test"); !strings.Contains(said, "has failed the publishing gate") {
		t.Error(said)
	}
}
