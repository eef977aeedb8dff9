package job

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const namedAdam = "spec.train.optimizer={name: adam, learning_rate: 0.001, beta1: 0.8, schedule: constant}"

func TestANamedOptimizerHoldsForTheWholeModel(t *testing.T) {
	shared := mustParse(t, "f", bare, namedAdam).ForRows(100_000)
	spelled := mustParse(t, "f", bare, namedAdam, strings.Replace(namedAdam, ".optimizer", ".dense_optimizer", 1)).ForRows(100_000)
	if diff := cmp.Diff(spelled.Spec.Train, shared.Spec.Train); diff != "" {
		t.Error(diff)
	}
	apart := mustParse(t, "f", bare, namedAdam, "spec.train.dense_optimizer={}").ForRows(100_000)
	if o := apart.Spec.Train.DenseOptimizer; o.LearningRate != 0.006 || o.Beta1 != 0.9 {
		t.Errorf("a network with an optimizer of its own has %+v", o)
	}
}

func TestNamingTheDefaultOptimizerChangesNothing(t *testing.T) {
	const rate = "spec.train.optimizer.learning_rate=0.02"
	unnamed, named := mustParse(t, "f", bare, rate).ForRows(5000), mustParse(t, "f", bare, rate, "spec.train.optimizer.name=lamb").ForRows(5000)
	if named.Digest() != unnamed.Digest() {
		t.Errorf("name: lamb changes %v", Differences(unnamed, named))
	}
}

func TestARateForAdamIsRefusedForAnUnnamedLAMB(t *testing.T) {
	const rows, dense = "spec.train.optimizer.", "spec.train.dense_optimizer."
	for sets, want := range map[string]string{
		rows + "learning_rate=0.001":                         "spec.train.optimizer: {name: adam, learning_rate: 0.001}",
		rows + "learning_rate=0.005":                         "{name: adam, learning_rate: 0.005}",
		dense + "learning_rate=0.001":                        "spec.train.dense_optimizer: {name: adam, learning_rate: 0.001}",
		rows + "learning_rate=0.01":                          "",
		rows + "learning_rate=0.001 " + rows + "name=lamb":   "",
		dense + "learning_rate=0.001 " + dense + "name=lamb": "",
		rows + "learning_rate=0.001 spec.from.model=earlier": "",
		rows + "learning_rate=0.001 spec.defaults=none":      "",
	} {
		_, err := Parse("f", []byte(bare), strings.Fields(sets))
		if (err != nil) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", sets, err, want)
		}
	}
}

// Earlier releases read a named optimizer as if the job had an empty dense_optimizer.
func TestStoredJobsKeepTheOptimizerOfTheirNetwork(t *testing.T) {
	now, submitted := mustParse(t, "f", bare, namedAdam), mustParse(t, "f", bare, namedAdam, "spec.train.dense_optimizer={}")
	for _, stored := range []*Job{submitted, submitted.ForRows(5000)} {
		if !SameModel(stored, now) || !SameModel(now, stored) {
			t.Errorf("the file is another job now: %v", Differences(stored, now))
		}
	}
	source, err := NewSource("f", []byte(bare), []string{namedAdam})
	if err != nil {
		t.Fatal(err)
	}
	for unshared, want := range map[bool]float32{false: 0.001, true: 0.0012} {
		next, err := Next(source, ForUpdate, Input{Model: "earlier", Unshared: unshared})
		if err != nil {
			t.Fatal(err)
		}
		if j, err := next.Job(); err != nil || j.ForRows(100_000).Spec.Train.DenseOptimizer.LearningRate != want {
			t.Errorf("an update with Unshared %v has not the rate %v: %v", unshared, want, err)
		}
	}
}

func TestStoredFilesKeepALowRate(t *testing.T) {
	const low = "spec.train.optimizer.learning_rate=0.001"
	source, err := NewSource("f", []byte(bare), []string{low})
	if err != nil {
		t.Fatal(err)
	}
	followed, err := source.Job()
	if err != nil {
		t.Fatal(err)
	}
	upgraded, err := UpgradeJSON([]byte(bare + "  train: {optimizer: {learning_rate: 0.001}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	if accepted := mustParse(t, "f", string(upgraded)); accepted.ForRows(5000).Digest() != followed.ForRows(5000).Digest() {
		t.Errorf("the operator's job has changed: %v", Differences(followed, accepted))
	}
}
