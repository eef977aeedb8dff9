package job

import (
	"slices"
	"strings"
	"testing"
)

// TestGoingOn: what a job takes from the one before.
func TestGoingOn(t *testing.T) {
	hash := strings.Repeat("ab", 16)
	searched := mustParse(t, "job.yaml", searchJob)
	tables, err := searched.Tables()
	if err != nil {
		t.Fatal(err)
	}
	widths := make([]int, len(tables))
	for i := range widths {
		widths[i] = 2 + i%2
	}
	winner, err := searched.Retrain(widths, nil)
	if err != nil {
		t.Fatal(err)
	}
	next := mustParse(t, "job.yaml", searchJob, "spec.from={model: /m}", "spec.data.synthetic.seed=9")
	got, err := next.GoOn(winner, 70, hash)
	if err != nil {
		t.Fatal(err)
	}
	after, err := got.Tables()
	if err != nil || len(after) == 0 || got.Spec.Search != nil {
		t.Fatalf("%d tables, search %v, error %v", len(after), got.Spec.Search, err)
	}
	want, err := winner.Tables()
	if err != nil {
		t.Fatal(err)
	}
	for i := range want {
		if after[i].Name != want[i].Name {
			t.Errorf("table %s, the search had found %s", after[i].Name, want[i].Name)
		}
	}
	if got.Spec.From.StateHash != hash || got.Spec.Train.Optimizer.Since != 70 || next.Spec.From.StateHash != "" {
		t.Errorf("from %+v, since %d", got.Spec.From, got.Spec.Train.Optimizer.Since)
	}
	here, there := *got, *got
	there.Spec.From = &From{Model: "/elsewhere", StateHash: hash, Schedule: got.Spec.From.Schedule, NewLayers: got.Spec.From.NewLayers, ZeroRows: true}
	if here.Digest() != there.Digest() {
		t.Error("the digest depends on where the model before lies")
	}

	plain := mustParse(t, "job.yaml", strings.Replace(searchJob, "  search: {}\n", "", 1))
	if _, err := next.GoOn(plain, 70, hash); err == nil || !strings.Contains(err.Error(), "spec.search") {
		t.Errorf("a search that continues from a model without one: %v", err)
	}
	counts := mustParse(t, "job.yaml", strings.Replace(searchJob, "  search: {}\n", "", 1), "spec.from={model: /m, schedule: continue}", "spec.train.optimizer.schedule=constant")
	if got, err := counts.GoOn(plain, 70, hash); err != nil || got.Spec.Train.Optimizer.Since != 0 {
		t.Errorf("a schedule that continues: %+v, error %v", got, err)
	}
}

// TestADaysDefaultsKeepWhatWasLearned: one pass with small rates and no decay, in the network of the
// model before, also where its job had left that open and this one gives a rate.
func TestADaysDefaultsKeepWhatWasLearned(t *testing.T) {
	const text = `
apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: j}
spec:
  data: {format: csv, train: [a.csv], valid: [b.csv], fields: [{name: user}, {name: page}]}
  model: {name: deepfm}
`
	first := mustParse(t, "job.yaml", text, "spec.train.optimizer.version=2").ForRows(100_000)
	day, err := mustParse(t, "job.yaml", text, "spec.from={model: /m}").GoOn(first, 70, strings.Repeat("ab", 16))
	if err != nil {
		t.Fatal(err)
	}
	day = day.ForRows(5_000)
	was, is := first.Spec.Train, day.Spec.Train
	if is.Optimizer.WeightDecay != 0 || is.Optimizer.EveryRow || is.Optimizer.LearningRate > was.Optimizer.LearningRate/5 {
		t.Errorf("a day is trained by %+v", is)
	}
	other, err := mustParse(t, "job.yaml", text, "spec.from={model: /m}", "spec.model.name=dcnv2").GoOn(first, 70, strings.Repeat("ab", 16))
	if err != nil {
		t.Fatal(err)
	}
	if added := other.ForRows(5_000).Spec.Train.DenseOptimizer; added.LearningRate < 2*is.DenseOptimizer.LearningRate {
		t.Errorf("layers that are new learn with %+v, and trained ones with %+v", added, is.DenseOptimizer)
	}
	rated, err := mustParse(t, "job.yaml", text, "spec.from={model: /m}", "spec.train.optimizer.learning_rate=0.001").GoOn(first, 70, strings.Repeat("ab", 16))
	if err != nil {
		t.Fatal(err)
	}
	if m := rated.ForRows(5_000).Spec.Model; !slices.Equal(m.Hidden, first.Spec.Model.Hidden) || m.BatchNorm != first.Spec.Model.BatchNorm {
		t.Errorf("with a rate the network is %v, was %v", m.Hidden, first.Spec.Model.Hidden)
	}
}
