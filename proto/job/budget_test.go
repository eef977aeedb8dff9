package job

import (
	"strings"
	"testing"
)

func budgeted(sets ...string) (*Job, error) {
	return Parse("job.yaml", []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: a},
spec: {data: {format: csv, train: [t.csv], valid: [v.csv], fields: [{name: user}, {name: item}]}}}`), sets)
}

func TestImpossibleBudgetsAreRefusedBeforeTraining(t *testing.T) {
	for sets, want := range map[string]string{
		"spec.budget.serving=2":                                                                "no room for tables",
		"spec.budget.serving=120%":                                                             "neither a size",
		"spec.budget.training=10%":                                                             "a size of at least",
		"spec.budget.training=1MB;spec.model.embedding_dim=256":                                "a size of at least",
		"spec.budget.training=1GB;spec.cluster.shards=300":                                     "at most 256 shards",
		"spec.train={state_precision: int8, optimizer: {every_row: true, version: 1}}":         "every_row",
		"spec.budget.training=1GB;spec.data.fields[0].vectors={file: v.parquet, frozen: true}": "frozen",
	} {
		if _, err := budgeted(strings.Split(sets, ";")...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", sets, err, want)
		}
	}
}

func TestAWarmStartKeepsTheBudgetsThatItLeavesOut(t *testing.T) {
	before, err := budgeted("spec.budget={serving: 5%, training: 1GB}")
	if err != nil {
		t.Fatal(err)
	}
	for set, want := range map[string]Budget{"{}": {Serving: "5%", Training: "1GB"}, "{serving: 1MB}": {Serving: "1MB", Training: "1GB"}, "{training: none}": {Serving: "5%", Training: NoBudget}} {
		j, err := budgeted("spec.from.model=/yesterday", "spec.budget="+set)
		if err == nil {
			j, err = j.GoOn(before.ForRows(1000), 10, strings.Repeat("0", 32))
		}
		if err != nil {
			t.Fatal(err)
		}
		if j.Spec.Budget != want || j.Spec.Embedding.MinCount != 2 || !j.Spec.Checkpoint.AtEnd {
			t.Errorf("%s gives %s", set, j.JSON())
		}
	}
}

func TestAFoundShapeReplacesTheSizesOfEveryLaterDay(t *testing.T) {
	before, err := budgeted("spec.budget={serving: auto, cost: 50%, keep_shape: true}", "spec.model={name: dnn, hidden: [4], embedding_dim: 2, narrow_inputs: true}")
	for day := 0; day < 2 && err == nil; day++ {
		var j *Job
		if j, err = budgeted("spec.from.model=/yesterday", "spec.model={name: dnn, hidden: [64], embedding_dim: 8, dropout: 0.2}"); err == nil {
			before, err = j.GoOn(before, 10, strings.Repeat("0", 32))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	if m := before.Spec.Model; m.Hidden[0] != 4 || m.EmbeddingDim != 2 || m.Dropout != 0 || before.Spec.Budget.CostShare() != 0 {
		t.Errorf("the third day has %+v and %+v", m, before.Spec.Budget)
	}
}
