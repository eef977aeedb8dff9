package report

import (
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
