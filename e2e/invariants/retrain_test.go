//go:build linux

package invariants

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/e2e/internal/tier"
	"github.com/fathom-train/fathom/e2e/process"
	"github.com/fathom-train/fathom/ps/artifact"
)

// The first file is too small to show which users like which sites. The follower learns that by retraining, and the store can
// still go back to the model before.
func TestAFollowerLearnsWhatItsFirstModelMissed(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	k := jobKind{label: func(r *impression) []float64 {
		user, site := fmt.Sprint("u", r.IntN(80)), fmt.Sprint("s", r.IntN(60))
		r.cells["user"] = user
		r.cells["site"] = site
		r.logit = effect(r.cells["item"]) + effect(user)*effect(site)
		return r.click()
	}}
	first, _, _ := k.days(t, 1, 2, 400)
	folder := filepath.Dir(first)
	r := process.StartRun(t, nil, "run", folder, "--follow", "--workers", "1", "--shards", "1", "--set", "train.epochs=3", "--set", "gate.skip=[records]")
	r.Logged("model=000001 hash=", process.Limit)
	for number, day := range []int{3, 6} {
		file, _, _ := k.days(t, day, 3-2*number, 5000)
		if err := os.Rename(file, filepath.Join(folder, filepath.Base(file))); err != nil {
			t.Fatal(err)
		}
		r.Logged(fmt.Sprintf("model=%06d hash=", number+2), process.Limit)
	}
	store := r.Workdir + "/models"
	k.judge(t, store+"/000003", 6)
	list, err := os.ReadFile(store + "/files.json")
	if err != nil || !bytes.Contains(list, []byte("continues from the retrained model")) {
		t.Errorf("the list of files is %s: %v", list, err)
	}
	lineage, err := artifact.ReadLineage(t.Context(), store)
	if err != nil || !lineage.Named("000003").Descends("000002") {
		t.Errorf("withdrawing the second model would leave the third in service: %v", err)
	}
	if kept, _ := filepath.Glob(store + "/checkpoints/*-000001-*/*/manifest.json"); len(kept) != 1 {
		t.Errorf("the first model has the checkpoints %v, and a rollback needs one", kept)
	}
}

// A model that cannot be exported never becomes the newest one, behind which later files would wait.
func TestAFollowerHoldsBackWhatFitsNoBudget(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	file, _, _ := jobKinds["clicks"].days(t, 1, 2, 400)
	r := process.StartRun(t, nil, "run", filepath.Dir(file), "--follow", "--budget", "2KB", "--set", "train.epochs=1")
	r.Logged("no model fits the budget: raise", process.Limit)
	later, _, _ := jobKinds["clicks"].days(t, 3, 1, 400)
	if err := os.Rename(later, filepath.Join(filepath.Dir(file), "day3.csv")); err != nil {
		t.Fatal(err)
	}
	r.Logged("day3.csv", process.Limit)
}

// Users have tastes that the first day is too small to show. Updates hardly learn such interactions, so it is the retraining that
// brings a nightly follower as far as a fresh model.
func TestAFollowerCatchesUpWithAFreshModel(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	k := jobKind{label: func(r *impression) []float64 {
		user, item := fmt.Sprint("u", r.IntN(400)), fmt.Sprint("i", r.IntN(60))
		r.cells["user"], r.cells["item"] = user, item
		delete(r.cells, "site")
		r.logit = 0.6*effect(user) + 0.7*effect(item) + 0.9*effect("taste of "+user)*effect("kind of "+item)
		return r.click()
	}}
	later, records, _ := k.days(t, 9, 1, 10_000)
	auc := func(model string) float64 {
		var scores eval.Accumulator
		for i, p := range predict(t, model, later) {
			scores.Add([]float32{float32(p)}, []float32{float32(records[i]["clicked"].(int))}, nil)
		}
		return eval.Merge([]*eval.Accumulator{&scores}).AUC
	}
	night := byNightlyRuns(t)
	all := t.TempDir()
	var followed string
	for day, size := range []int{3000, 6000, 6000, 6000} {
		file, _, _ := k.days(t, day+1, 1, size)
		if err := os.Link(file, filepath.Join(all, filepath.Base(file))); err != nil {
			t.Fatal(err)
		}
		followed = night(file)
	}
	follower, fresh := auc(followed), auc(byWarmStarts(t)(all))
	t.Logf("the follower has an AUC of %.4f, and a fresh model %.4f", follower, fresh)
	if !(follower > fresh-0.01) {
		t.Error("want a difference below 0.01")
	}
}
