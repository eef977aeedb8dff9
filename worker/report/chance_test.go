package report

import (
	"strings"
	"testing"
)

func TestABaselineWinsOnlyBeyondChance(t *testing.T) {
	t.Parallel()
	for records, wins := range map[uint64]bool{300: false, 30_000: true} {
		q := Quality{AUC: 0.5, LogLoss: 0.71, Samples: records}
		q.Calibrate(0.5, 0.5)
		r := &Result{Metrics: map[string]Quality{"test": q}}
		r.addConstant()
		lists := Recommender{Events: int(records), Methods: []Lists{{Method: Served, Recall: 0.1}, {Method: "neighbors", Recall: 0.12}}}
		amount := Quality{Tasks: []Quality{{Task: "amount", Samples: records, LogLoss: 0.51, BaseLoss: 0.5}}}
		for name, warnings := range map[string][]string{"run": r.Warnings, "prediction": q.Faults("test"), "lists": lists.Warnings(), "task": amount.Faults("test")} {
			if (len(warnings) > 0) != wins {
				t.Errorf("%s of %d records: %q", name, records, warnings)
			}
		}
	}
}

func TestTheLinearBaselineWinsOnlyBeyondChance(t *testing.T) {
	t.Parallel()
	for chance, want := range map[Scores]string{{0.02, 0.02}: "", {0.005, 0.02}: "auc 0.7100", {0.02, 0.005}: "log loss 0.5900"} {
		var r Result
		r.AddLinear(Linear{}, map[string]Comparison{"test": {Model: Scores{0.7, 0.6}, Linear: &Scores{0.71, 0.59}, Chance: chance}}, "fm", false)
		if got := strings.Join(r.Warnings, ""); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("with a chance of %v: %q, want %q", chance, got, want)
		}
	}
}
