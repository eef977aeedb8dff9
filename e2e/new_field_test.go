//go:build linux

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

func TestAnUpdateWithNewFieldsBeginsWithTheSameScores(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job, later := writeAdJob(t)
	plain := []string{"run", job, "--set", "model.name=dcnv2", "--set", "data.fields.rate=null", "--set", "train.final_stage=null", "--set", "data.test=null"}
	first := start(t, nil, append(plain, "--set", "data.fields.user=null")...)
	resultOf(t, first)
	update := append(plain, "--from", first.Workdir, "--shards", "2", "--set", "data.train=["+writeFile(t, "next.csv", adLog(10_000, 13_000))+"]",
		"--set", "data.holdout={valid: 0.1}", "--set", "data.fields.pair={cross: [user, ad], statistic: target}", "--set", "data.dense.when={column: time}")
	idle := start(t, nil, append(update, "--set", "calibration.method=none", "--set", "train.bias_learning_rate=0",
		"--set", "train.optimizer.learning_rate=1e-30", "--set", "train.dense_optimizer.learning_rate=1e-30", "--fail-on-gate=false")...)
	r := resultOf(t, idle)
	if r.Gate == nil || r.Gate.Models == nil || r.Gate.Models.Split != "valid" || strings.Contains(fmt.Sprint(r.Notices), "values of user") {
		t.Errorf("the gate says %+v, and the notices are %v", r.Gate, r.Notices)
	}
	want, _ := cli(t, 0, "predict", "--model", first.Workdir, later)
	if got, _ := cli(t, 0, "predict", "--model", idle.Workdir, later); got != want {
		t.Errorf("the scores were %.80q, and are %.80q", want, got)
	}
	if _, said := cli(t, 64, append(update, "--workdir", t.TempDir()+"/run", "--set", "model.hidden=[4]")...); !strings.Contains(said, "random weights") {
		t.Errorf("other hidden sizes: %s", said)
	}
}

func TestStepsAndCheckpointsAreThoseOfTheKeptModel(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job, _ := writeAdJob(t)
	one, two := start(t, nil, "run", job), start(t, nil, "run", job, "--set", "train.optimizer.learning_rate=0.05")
	resultOf(t, one)
	resultOf(t, two)
	if _, said := cli(t, 1, "diff", one.Workdir, two.Workdir); !strings.Contains(said, "differ from step 1 on") {
		t.Errorf("runs with other learning rates and a final stage: %s", said)
	}

	overfit := start(t, nil, "run", job, "--set", "train={epochs: 6, batch_size: 256, restore_best: true}", "--set", "checkpoint.every_steps=50",
		"--set", "train.optimizer.learning_rate=0.5")
	r := resultOf(t, overfit)
	if r.KeptEpoch > 4 {
		t.Fatalf("epoch %d is kept, so no later checkpoint is discarded", r.KeptEpoch)
	}
	if said, _ := cli(t, 0, "export", "--checkpoint", filepath.Join(overfit.Workdir, "checkpoints"), "--out", t.TempDir()+"/model", "-o", "json"); !strings.Contains(said, r.ModelHash) {
		t.Errorf("the run has kept the model %s, and its checkpoints give %s", r.ModelHash, said)
	}
}
