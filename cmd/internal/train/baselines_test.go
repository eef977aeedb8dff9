package train

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/budget"
)

// TestCompareIsRefusedBeforeTheSearch where it would fail after it.
func TestCompareIsRefusedBeforeTheSearch(t *testing.T) {
	t.Parallel()
	const text = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: small}, spec: {model: {name: fm, embedding_dim: 4},
data: {format: synthetic, synthetic: {train_rows: 1000, valid_rows: 100, numeric: 2}}, search: {budget: {fraction: 0.5}}}}`
	for _, c := range []struct{ set, want string }{
		{"spec.train.epochs=2", ""},
		{"spec.search=null", "add spec.search"},
		{"spec.from.model=yesterday", "leave out --compare"},
		{"metadata.name=" + strings.Repeat("x", 60), "metadata.name"},
	} {
		j, err := job.Parse("job.yaml", []byte(text), []string{c.set})
		if err != nil {
			t.Fatal(err)
		}
		if err := CheckCompare(j); c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.set, err, c.want)
		}
	}
}

// A winner that goes on from its supernet has stopped twice, so the baselines get its passes instead of its rule.
func TestBaselinesTrainAsLongAsTheWinner(t *testing.T) {
	t.Parallel()
	text := `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: a}, spec: {search: {strategy: ladder},
data: {format: csv, root: /data, train: [t.csv], valid: [v.csv], fields: [{name: user}]}}}`
	for set, want := range map[string]string{
		"spec.train={epochs: 2, optimizer: {name: adam, schedule: linear, decay_steps: 20}}": "16 160 false",
		"spec.train.batch_size=1000":    "16 1601 false",
		"spec.search.retrain_from=init": "30 2941 true",
	} {
		j, err := job.Parse("job.yaml", []byte(text), []string{set})
		if err != nil {
			t.Fatal(err)
		}
		of := baselineJob(j, budget.Baseline{Suffix: budget.FullWidth}, 16).ForRows(100_000).Spec.Train
		if got := fmt.Sprint(of.Epochs, of.Optimizer.DecaySteps, of.EarlyStopping != nil); got != want {
			t.Errorf("%s: epochs, steps of the schedule and early stopping are %s, want %s", set, got, want)
		}
	}
}
