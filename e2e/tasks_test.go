//go:build linux

package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

const shopJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: shop}
spec:
  defaults: none
  data:
    format: csv
    train: [day1.csv]
    holdout: {valid: 0.15, test: 0.15}
    tasks:
      - {name: click}
      - {name: buy, given: click}
      - {name: seconds, type: regression, loss: tweedie}
      - {name: size, type: multiclass, classes: [S, M, L]}
    fields: [{name: user}, {name: item}]
    dense: [{name: look, size: 2}]
  model: {name: ple, embedding_dim: 4, hidden: [12], task_hidden: [8], dropout: 0.05}
  train: {seed: 2, epochs: 3, batch_size: 256, optimizer: {name: adam, learning_rate: 0.01}}
  calibration: {method: platt}
  cluster: {workers: 1, ps: 1, shards: 1}
  checkpoint: {at_end: true}
`

// shop writes the records of a day beside the job, and returns the job's file and the true probabilities of a purchase after a click.
// Items that are seldom clicked are seldom bought, so the clicks are a biased sample.
func shop(t *testing.T, dir string, day, n int, brokenPurchases bool) (job string, truth []float64) {
	r, text := rand.New(rand.NewPCG(uint64(day), 7)), []byte("user,item,look,click,buy,seconds,size\n")
	for range n {
		user, item, look := r.IntN(30), r.IntN(20), r.NormFloat64()
		taste, quality := math.Sin(1.7*float64(user)), math.Sin(2.3*float64(item))
		truth = append(truth, 1/(1+math.Exp(1-1.5*quality)))
		clicked, after := r.Float64() < 1/(1+math.Exp(0.5-taste-1.5*quality-look)), ","
		if clicked {
			after = fmt.Sprintf("%t,%.0f", r.Float64() < truth[len(truth)-1] && !brokenPurchases, 600*math.Exp(taste)*r.ExpFloat64())
		}
		text = fmt.Appendf(text, "u%d,i%d,\"[%.3f, %.3f]\",%t,%s,%c\n", user, item, look, r.Float64(), clicked, after, "SML"[(user+r.IntN(5)/4)%3])
	}
	job = filepath.Join(dir, "shop.yaml")
	if err := errors.Join(os.WriteFile(filepath.Join(dir, fmt.Sprintf("day%d.csv", day)), text, 0o600), os.WriteFile(job, []byte(shopJob), 0o600)); err != nil {
		t.Fatal(err)
	}
	return job, truth
}

// decoded runs a command with -o json.
func decoded[T any](t *testing.T, status int, args ...string) (v T) {
	t.Helper()
	stdout, _ := cli(t, status, append(args, "-o", "json")...)
	if err := json.Unmarshal([]byte(stdout), &v); err != nil {
		t.Fatal(err, stdout)
	}
	return v
}

type tasksScore struct {
	Tasks []struct {
		Task     string
		Loss     float64 `json:"logloss"`
		Constant float64 `json:"constant_loss"`
	}
	AsReported bool `json:"as_reported"`
}

func (s tasksScore) wantLearned(t *testing.T, outputs int) {
	t.Helper()
	for _, task := range s.Tasks {
		if task.Loss < 0.95*task.Constant {
			outputs--
		}
	}
	if outputs != 0 {
		t.Errorf("not all outputs beat a constant: %+v", s.Tasks)
	}
}

func TestTasksHaveOneHashOverClustersAndKills(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir := t.TempDir()
	job, _ := shop(t, dir, 1, 10_000, false)
	shared := "--set=spec.data.shuffle_window_rows=4096" // the workers divide the first pass
	calm := start(t, nil, "run", job, shared)
	want := calm.Result(limit).ModelHash
	r := start(t, nil, "run", job, shared, "--set", "spec.cluster={workers: 2, ps: 3, shards: 3}")
	r.HeldPast(35, limit)
	r.Signal(syscall.SIGKILL, r.Everyone()...)
	if got := r.Result(limit).ModelHash; got != want {
		t.Errorf("the model is %s, and %s without kills on one server", got, want)
	}
	score := decoded[tasksScore](t, 0, "predict", "--model", r.Workdir+"/artifact", "--root", dir, "--split", "test")
	if score.wantLearned(t, 5); !score.AsReported {
		t.Error("fathom predict finds other metrics than the training did")
	}
	if page, err := os.ReadFile(r.Workdir + "/report.html"); err != nil || !bytes.Contains(page, []byte("tower.seconds")) || !bytes.Contains(page, []byte("size: accuracy")) {
		t.Errorf("the report lacks the network or the curves of the tasks: %v", err)
	}
}

// ESMM is right about purchases on all impressions, although it sees them only after clicks and half of the other records are left out.
func TestESMMIsCalibratedOnAllImpressions(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir := t.TempDir()
	job, _ := shop(t, dir, 1, 60_000, false)
	_, truth := shop(t, dir, 2, 20_000, false)
	cli(t, 0, "run", job, "--workdir", dir+"/run", "--set", "spec.model={name: esmm, hidden: [16]}", "--set", "spec.data.tasks=[{name: click}, {name: buy, given: click}]",
		"--set", "spec.calibration.method=none", "--set", "spec.data.negative_rate=0.5", "--set", "spec.train={epochs: 5, batch_size: 1024, optimizer: {name: adam, learning_rate: 0.02, schedule: linear, decay_steps: 150}}")
	var off, predicted, bought float64
	for i, r := range decoded[struct {
		Predictions []struct{ Prediction, Label map[string]float64 }
	}](t, 0, "predict", "--model", dir+"/run/artifact", "--data", dir+"/day2.csv").Predictions {
		if r.Prediction["buy"] > r.Prediction["click"] {
			t.Fatalf("a purchase is likelier than its click: %v", r.Prediction)
		}
		off, predicted, bought = off+math.Abs(r.Prediction["buy_given_click"]-truth[i])/float64(len(truth)), predicted+r.Prediction["buy"], bought+r.Label["buy"]
	}
	if !(off < 0.035 && math.Abs(predicted/bought-1) < 0.05) {
		t.Errorf("the conditional probability is off by %.3f on average; %.0f purchases are predicted and %.0f made", off, predicted, bought)
	}
}

func TestGateJudgesEveryTask(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir := t.TempDir()
	job, _ := shop(t, dir, 1, 8000, false)
	shop(t, dir, 2, 8000, false)
	shop(t, dir, 3, 8000, true)
	cli(t, 0, "run", job, "--workdir", dir+"/1")
	type verdict struct {
		Passed   bool
		Failures []any
	}
	good := decoded[struct{ Gate verdict }](t, 0, "run", job, "--workdir", dir+"/2", "--from", dir+"/1", "--set", "spec.data.train=[day2.csv]")
	if !good.Gate.Passed || len(good.Gate.Failures) > 0 {
		t.Errorf("a good day fails %v", good.Gate.Failures)
	}
	stdout, _ := cli(t, 65, "run", job, "--workdir", dir+"/3", "--from", dir+"/2", "--set", "spec.data.train=[day3.csv]")
	if !strings.Contains(strings.Join(strings.Fields(stdout), " "), "for task buy, its label rate is 0%") {
		t.Errorf("a day without purchases passes:\n%s", stdout)
	}
}

func TestInitAndTuneWithSeveralLabels(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir := t.TempDir()
	shop(t, dir, 1, 6000, false)
	cli(t, 0, "init", dir+"/day1.csv", "--out", dir+"/job.yaml", "--label", "seconds", "--label", "click", "--label", "size")
	text, err := os.ReadFile(dir + "/job.yaml")
	for _, want := range []string{"{name: seconds, type: regression}", "{name: click, type: binary}", "classes: [L, M, S]", `{name: look.0, column: look, key: "0"`, "left out: buy: it gives the label away"} {
		if err != nil || !bytes.Contains(text, []byte(want)) {
			t.Fatalf("the job lacks %s: %v\n%s", want, err, text)
		}
	}
	cli(t, 0, "tune", dir+"/job.yaml", "--workdir", dir+"/tune", "--trials", "3", "--set", "spec.train.epochs=8", "--set", "spec.train.monitor={task: seconds, metric: rmse}")
	decoded[tasksScore](t, 0, "predict", "--model", dir+"/tune/artifact", "--root", dir, "--split", "test").wantLearned(t, 3)
}
