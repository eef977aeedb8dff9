package report

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
)

// behind returns the result of a model with an AUC of 0.6 and a log loss of 0.68, on so many records of each split.
func behind(records uint64) *Result {
	q := Quality{AUC: 0.6, LogLoss: 0.68, Samples: records}
	q.Calibrate(0.5, 0.5)
	r := &Result{Metrics: map[string]Quality{"valid": q, "test": q}}
	r.addConstant()
	return r
}

func linearWith(auc, loss float64) *Linear {
	return &Linear{Scores: map[string]Scores{"valid": {auc, loss}, "test": {auc, loss}}}
}

func defaultJob() *job.Job {
	j := job.Job{}.WithDefaults()
	j.Spec.Train.Epochs = 30
	return &j
}

func TestABaselineThatWinsIsWarnedOfOnce(t *testing.T) {
	t.Parallel()
	r := behind(1000)
	r.Importance = &Importance{Split: "valid", Samples: 200, Features: []Feature{{Name: "user\x1b", AUCLoss: 0.1}, {Name: "page", AUCLoss: -1e-6}}}
	r.AddLinear(linearWith(0.61, 0.6), defaultJob())
	var out strings.Builder
	r.WriteSummary(&out)
	said := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"on valid and test the linear baseline beats the model (auc 0.6100 against 0.6000 on test)", "spec.model.name: lr",
		"linear baseline 0.6100 0.6000", "constant baseline 0.5000 0.6931", "feature importance", "page 0.0000"} {
		if strings.Count(said, want) != 1 || strings.Contains(said, "\x1b") {
			t.Errorf("%q is not there once:\n%s", want, out.String())
		}
	}
}

func TestUnderABudgetTheBaselineIsSaidToBeatTheFullModel(t *testing.T) {
	r, j := behind(1000), defaultJob()
	j.Spec.Budget.Serving = "5%"
	r.AddLinear(linearWith(0.61, 0.6), j)
	if len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], "beats the full model") {
		t.Errorf("the warnings are %q", r.Warnings)
	}
}

func TestOnlyAModelThatIsClearlyBehindItsBaselineFails(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		records      uint64
		linear       *Linear
		warns, fails bool
	}{
		"far behind":              {10_000, linearWith(0.62, 0.67), true, true},
		"a small table":           {300, linearWith(0.65, 0.64), false, false},
		"an additive table":       {100_000, linearWith(0.607, 0.675), true, false},
		"only poorly calibrated":  {100_000, linearWith(0.59, 0.66), true, false},
		"ahead":                   {100_000, linearWith(0.58, 0.69), false, false},
		"a job without baselines": {100_000, nil, false, false},
	} {
		r := behind(c.records)
		r.AddLinear(c.linear, defaultJob())
		if failures := r.BehindLinear(c.linear, defaultJob()); (failures != nil) != c.fails || (r.Warnings != nil) != c.warns {
			t.Errorf("%s: the failures are %v, and the warnings %q", name, failures, r.Warnings)
		}
	}
}

func TestALeadThatTheTestRecordsRefuteFailsNoModel(t *testing.T) {
	r, far := behind(10_000), linearWith(0.7, 0.6)
	r.Metrics["test"], far.Scores["test"] = r.Metrics["valid"], far.Scores["valid"]
	if r.BehindLinear(far, defaultJob()) == nil {
		t.Error("a model that is behind on both splits passes")
	}
	if far.Scores["test"] = (Scores{AUC: 0.55, LogLoss: 0.69}); r.BehindLinear(far, defaultJob()) != nil {
		t.Error("a model that leads on the test records fails")
	}
}

func TestATrialRunIsOnlyWarnedOfItsBaseline(t *testing.T) {
	r, j, far := behind(10_000), defaultJob(), linearWith(0.7, 0.6)
	j.Spec.Train.Epochs = 2
	if r.AddLinear(far, j); r.BehindLinear(far, j) != nil || len(r.Warnings) != 1 {
		t.Errorf("the failures are %v, and the warnings %q", r.BehindLinear(far, j), r.Warnings)
	}
}

func TestFiveEpochsAreNoTrialRun(t *testing.T) {
	for epochs, fails := range map[int]bool{4: false, 5: true} {
		j := defaultJob()
		j.Spec.Train.Epochs = epochs
		if failures := behind(10_000).BehindLinear(linearWith(0.7, 0.6), j); (failures != nil) != fails {
			t.Errorf("with %d epochs the failures are %v", epochs, failures)
		}
	}
}
