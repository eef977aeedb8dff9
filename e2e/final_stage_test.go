//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/ps/artifact"
	"github.com/fathom-train/fathom/worker/report"
)

// adLog has the records from first to last of a log with 1,000 records a day. An ad runs for three days, and only ads matter.
func adLog(first, last int) string {
	var b strings.Builder
	b.WriteString("label,time,user,ad\n")
	for i := first; i < last; i++ {
		r := rand.New(rand.NewPCG(uint64(i), 7))
		ad := float64(i/100 + r.IntN(30))
		p := 1 / (1 + math.Exp(1+2*math.Sin(ad*ad)))
		fmt.Fprintf(&b, "%d,%d,u%d,a%v\n", int(p+r.Float64()), 1_770_000_000+86*i, r.IntN(50), ad)
	}
	return b.String()
}

// adJob holds out two of ten days, from the record 8,000 on. Its final stage begins after step 250.
const adJob = `apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: ads}
spec:
  defaults: 2
  data:
    format: csv
    train: [%s]
    test: [%s]
    holdout: {column: time, valid_from: "1770688000"}
    fields:
      - {name: time, type: numeric, transform: quantile, clock: true, unused: true}
      - {name: user}
      - {name: ad}
      - {name: rate, cross: [ad], statistic: target}
  model: {embedding_dim: 4, hidden: [8]}
  train: {epochs: 2, batch_size: 64, lanes: 2, restore_best: false, final_stage: {epochs: 4}}
`

func writeAdJob(t *testing.T) (job, later string) {
	later = writeFile(t, "later.csv", adLog(10_000, 10_600))
	return writeFile(t, "job.yaml", fmt.Sprintf(adJob, writeFile(t, "log.csv", adLog(0, 10_000)), later)), later
}

func resultOf(t *testing.T, r *fathomRun) (result report.Result) {
	t.Helper()
	r.Result(limit)
	if err := json.Unmarshal(r.Stdout.Bytes(), &result); err != nil {
		t.Fatal(err)
	}
	return result
}

func TestTheExportedModelKnowsTheNewestRecords(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job, later := writeAdJob(t)
	first := start(t, nil, "run", job)
	r := resultOf(t, first)
	before, after := r.FinalStage.Before["test"].AUC, r.Metrics["test"].AUC
	if before > 0.65 || after < 0.75 || r.FinalStage.Records != 2000 {
		t.Fatalf("on later records the AUC goes from %v to %v, in the stage %+v", before, after, r.FinalStage)
	}
	log, err := os.ReadFile(filepath.Join(first.Workdir, "logs", "ps-0.log"))
	if err != nil || !strings.Contains(string(log), "takes over the rows that the server holds") {
		t.Errorf("the final stage has read the checkpoint again: %v\n%s", err, log)
	}
	if got := r.Compared["test"].Model.AUC; got != float64(before) {
		t.Errorf("the baselines are compared with a model of AUC %v, and the measured one has %v", got, before)
	}
	if !judge(t, "predict", "--model", first.Workdir, "--split", "test").AsReported {
		t.Error("predict gives the test file another score than the run did")
	}
	if _, said := cli(t, 0, "diagnose", "--model", first.Workdir, "--split", "valid"); strings.Contains(said, "too good") || !strings.Contains(said, "from before its final stage") {
		t.Errorf("of records that the exported model has seen, diagnose says: %s", said)
	}
	if table, said := cli(t, 0, "evaluate", "--model", first.Workdir+"/artifact", "--split", "valid"); strings.Contains(said, "too good") ||
		!strings.Contains(table, resultOf(t, first).Metrics["valid"].AUC.String()) {
		t.Errorf("evaluate does not find the reported AUC: %s%s", table, said)
	}
	copied := filepath.Join(t.TempDir(), "copy")
	cli(t, 0, "export", "--model", first.Workdir, "--out", copied)
	if _, said := cli(t, 64, "evaluate", "--model", copied, "--split", "valid"); !strings.Contains(said, "would be too good") {
		t.Errorf("of an artifact alone, evaluate says: %s", said)
	}
	manifest, err := artifact.ReadManifest(filepath.Join(first.Workdir, "artifact"))
	if err != nil || len(manifest.Scores) != 1 || len(manifest.MeasuredScores) != 2 || manifest.MeasuredScores[1].AUC != float64(before) {
		t.Errorf("the artifact has the manifest %+v: %v", manifest, err)
	}
	// A test file changes nothing, and the clock is not needed for scoring.
	other := resultOf(t, start(t, nil, "run", job, "--set", "spec.data.test=["+writeFile(t, "other.csv", adLog(20_000, 20_500))+"]"))
	if other.ModelHash != r.ModelHash {
		t.Errorf("another test file gives the model %s instead of %s", other.ModelHash, r.ModelHash)
	}
	cli(t, 0, "predict", "--model", first.Workdir, writeFile(t, "request.csv", "user,ad\nu1,a100\n"))

	// The budget reports the final model on the test file, and keeps the ads that only that model knows.
	small := filepath.Join(t.TempDir(), "small")
	said, _ := cli(t, 0, "export", "--model", first.Workdir, "--serving-budget", "auto", "--out", small, "-o", "json")
	if b := budgetIn(t, said).Budget; math.Abs(b.Full.AUC-float64(after)) > 1e-4 {
		t.Errorf("the budget has judged a model of AUC %v, and the final one has %v", b.Full.AUC, after)
	}
	if got := judge(t, "predict", "--model", small, later).AUC; got < float64(after)-0.02 {
		t.Errorf("on later records the shrunk model has an AUC of %v, and the full one %v", got, after)
	}

	// A warm start does not validate on what that stage has trained on, but on newer records.
	again := resultOf(t, start(t, nil, "run", job, "--from", first.Workdir))
	if _, scored := again.Metrics["valid"]; scored || !strings.Contains(fmt.Sprint(again.Notices), "has trained on records of the valid split") {
		t.Errorf("a warm start on the same records has the scores %v and the notices %v", again.Metrics, again.Notices)
	}
	next := resultOf(t, start(t, nil, "run", job, "--from", first.Workdir, "--set", "spec.data.train=["+writeFile(t, "next.csv", adLog(10_000, 13_000))+"]",
		"--set", "spec.data.test=[]", "--set", `spec.data.holdout={column: time, valid_from: "1771032000"}`))
	if g := next.Gate; g == nil || g.Models == nil || math.Abs(float64(g.Models.NewAUC-next.Metrics["valid"].AUC)) > 1e-4 {
		t.Errorf("the gate says %+v of a model that was measured with %+v", g, next.Metrics)
	}
}

func TestKillsInTheFinalStageGiveTheSameModel(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job, _ := writeAdJob(t)
	args := []string{"run", job, "--set", "spec.train.final_stage.epochs=16", "--set", "spec.checkpoint={every_steps: 100, keep: 10}"}
	want := start(t, nil, append(args, process.Alone...)...).Result(limit)
	r := start(t, nil, append(args, "--workers", "2", "--ps", "3", "--shards", "2")...)
	for i, role := range []string{"worker", "ps", "coordinator"} {
		r.HeldPast(uint64(255+60*i), limit)
		r.Signal(syscall.SIGKILL, r.Child(role))
	}
	r.HeldPast(450, limit)
	r.KillAll()
	got := startIn(t, r.Workdir, nil, "run", "--resume").Result(limit)
	if got.ModelHash != want.ModelHash || got.Metrics["test"] != want.Metrics["test"] {
		t.Errorf("after the kills the result is %+v, want %+v", got, want)
	}
	inside, _ := filepath.Glob(filepath.Join(r.Workdir, "checkpoints", "*", "*300")) // the pattern is valid
	if len(inside) != 1 {
		t.Fatalf("the checkpoints of step 300 are %v", inside)
	}
	if got := start(t, nil, append(args, "--restore", inside[0])...).Result(limit); got.ModelHash != want.ModelHash {
		t.Errorf("from a checkpoint of the stage the model is %s, want %s", got.ModelHash, want.ModelHash)
	}
}

func TestTrialsAreComparedBeforeTheirFinalStage(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	job, later := writeAdJob(t)
	dir := t.TempDir()
	best := tune(t, dir, job, "--trials", "3", "--workers", "1").Best
	want := resultOf(t, start(t, nil, "run", filepath.Join(dir, "best.yaml")))
	if best.ModelHash != want.ModelHash || best.Metrics["valid"].AUC != float64(want.Metrics["valid"].AUC) {
		t.Errorf("the best trial is %+v, and its job gives %s with %+v", best, want.ModelHash, want.Metrics)
	}
	if got := judge(t, "predict", "--model", filepath.Join(dir, "artifact"), later).AUC; got < 0.75 || math.Abs(got-best.Metrics["test"].AUC) > 1e-6 {
		t.Errorf("on later records the exported model has an AUC of %v, and the result says %+v", got, best.Metrics)
	}
}

func TestAFollowerLearnsTheHeldOutRecordsOfEachFile(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	in := t.TempDir()
	job := writeFile(t, "job.yaml", fmt.Sprintf(adJob, filepath.Join(in, "day*.csv"), ""))
	arrive := func(name, text string) {
		if err := os.Rename(writeFile(t, name, text), filepath.Join(in, name)); err != nil {
			t.Fatal(err)
		}
	}
	arrive("day1.csv", adLog(0, 10_000))
	r := start(t, nil, "run", job, "--follow", "--set", "spec.train.restore_best=true")
	r.Logged("model=000001 hash=", limit)
	newest := filepath.Join(r.Workdir, "models", "newest")
	if got := judge(t, "predict", "--model", newest, writeFile(t, "later.csv", adLog(10_000, 10_600))).AUC; got < 0.75 {
		t.Errorf("after the first file, later records have an AUC of %v", got)
	}
	arrive("day2.csv", adLog(10_000, 20_000))
	r.Logged("model=000002 hash=", limit)
	if got := judge(t, "predict", "--model", newest, writeFile(t, "later.csv", adLog(20_000, 20_600))).AUC; got < 0.75 {
		t.Errorf("after the second file, later records have an AUC of %v", got)
	}
}

func TestValidationFilesThatAWarmStartTrainsOnGiveNoScore(t *testing.T) {
	t.Parallel()
	day := func(n int) string {
		return writeFile(t, "day.csv", "label,user,item,price\n"+impressions(n, 1000, nil))
	}
	valid := day(2)
	job := writeFile(t, "job.yaml", fmt.Sprintf(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: clicks}, spec: {
  data: {format: csv, train: [%s], valid: [%s], fields: [{name: user}, {name: item}]}, model: {name: lr}, train: {epochs: 1}, gate: {enabled: false}}}`, day(1), valid))
	var from []string
	for i, file := range []string{day(1), valid, day(3)} {
		workdir := filepath.Join(t.TempDir(), "run")
		cli(t, 0, append([]string{"run", job, "--workdir", workdir, "--page", "off", "--set", "spec.data.train=[" + file + "]"}, from...)...)
		result, err := report.Read(t.Context(), filepath.Join(workdir, "result.json"))
		if err != nil {
			t.Fatal(err)
		}
		if _, scored := result.Metrics["valid"]; scored != (i == 0) {
			t.Errorf("run %d has the metrics %+v", i+1, result.Metrics)
		}
		from = []string{"--from", workdir}
	}
}
