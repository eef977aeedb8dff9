package report

import (
	"strings"
	"testing"
)

func TestABaselineThatWinsIsWarnedOfOnce(t *testing.T) {
	t.Parallel()
	q := Quality{AUC: 0.6, LogLoss: 0.68, Samples: 1000}
	q.Calibrate(0.5, 0.5)
	r := &Result{Metrics: map[string]Quality{"valid": q, "test": q}, Importance: &Importance{Split: "valid", Samples: 200, Features: []Feature{{Name: "user\x1b", AUCLoss: 0.1}, {Name: "page", AUCLoss: -1e-6}}}}
	r.addConstant()
	c := Comparison{Samples: 500, Model: Scores{0.6, 0.68}, Linear: &Scores{0.7, 0.6}, Constant: ConstantScores(0.5)}
	r.AddLinear(Linear{Samples: 9000, Sampled: true}, map[string]Comparison{"valid": c, "test": c}, "deepfm", false)
	var out strings.Builder
	r.WriteSummary(&out)
	said := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"on valid and test the linear baseline beats the model (auc 0.7000 against 0.6000 on test)", "spec.model.name: lr",
		"constant baseline 0.5000 0.6931", "trained on a sample of 9,000 records", "test is compared on a sample of 500", "feature importance", "page 0.0000"} {
		if strings.Count(said, want) != 1 || strings.Contains(said, "\x1b") {
			t.Errorf("%q is not there once:\n%s", want, out.String())
		}
	}
}

func TestUnderABudgetTheBaselineIsSaidToBeatTheFullModel(t *testing.T) {
	var r Result
	r.AddLinear(Linear{}, map[string]Comparison{"valid": {Model: Scores{0.6, 0.8}, Linear: &Scores{0.7, 0.6}}}, "fm", true)
	if len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], "beats the full model") {
		t.Errorf("the warnings are %q", r.Warnings)
	}
}
