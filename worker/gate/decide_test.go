package gate

import (
	"slices"
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report"
)

// on returns the scores of two models on the same records. The more noise a model has, the lower is its AUC: 0.83 with 0.5, and 0.74 with 2.
func on(split string, records int, wasNoise, nowNoise float64) *pair {
	return &pair{split: split, was: predictions(records, wasNoise, 0), now: predictions(records, nowNoise, 0)}
}

// constantly returns the scores of two models that each predict one value, on records with alternating labels.
func constantly(was, now [2]float32) *pair {
	scores := func(p [2]float32) *scored {
		return newScored(new(job.Job).Head(), slices.Repeat(p[:], 2500), slices.Repeat([]float32{0, 1}, 2500), nil)
	}
	return &pair{split: "test", was: scores(was), now: scores(now)}
}

func shrunk(p *pair, cost report.BudgetCost) *pair {
	p.budget = map[string]report.BudgetCost{"": cost}
	return p
}

func TestDecide(t *testing.T) {
	parent := func(heldOut, learned *pair) []rival {
		return []rival{{continued: true, heldOut: heldOut, learned: learned}}
	}
	job30k := func(auc report.Measure) reported { return reported{heldOut: report.Quality{AUC: auc}, records: 30_000} }
	current := func(auc report.Measure, heldOut *pair) []rival {
		return []rival{{reported: job30k(auc), heldOut: heldOut}}
	}
	constant := []report.GateFailure{{Check: job.CheckModelLogLoss}}
	biased := &pair{split: "test", was: predictions(5000, 0.5, 0), now: predictions(5000, 0.5, 2)}
	for name, c := range map[string]struct {
		evidence Evidence
		skip     []string
		want     string
	}{
		"a first model":                       {},
		"a first model behind a baseline":     {Evidence{Baselines: constant}, nil, "model_log_loss"},
		"the same, with the check turned off": {Evidence{Baselines: constant}, []string{job.CheckModelLogLoss}, ""},
		"a broken day":                        {Evidence{data: report.Verdict{Failures: []report.GateFailure{{Check: job.CheckLabelRate}}}}, nil, "label_rate"},

		"a better update":                                {Evidence{rivals: parent(on("test", 5000, 1, 0.5), nil)}, nil, ""},
		"a slightly worse update":                        {Evidence{rivals: parent(on("test", 5000, 0.5, 0.6), nil)}, nil, ""},
		"a much worse update":                            {Evidence{rivals: parent(on("test", 5000, 0.5, 2), nil)}, nil, "model_auc model_log_loss"},
		"an update with too few records to tell":         {Evidence{rivals: parent(on("test", 40, 0.5, 2), nil)}, nil, ""},
		"an update in the same order, biased":            {Evidence{rivals: parent(biased, nil)}, nil, "model_log_loss"},
		"a better update behind a constant":              {Evidence{rivals: parent(on("test", 5000, 1, 0.5), nil), Baselines: constant}, nil, "model_log_loss"},
		"a final stage that has diverged":                {Evidence{rivals: parent(on("test", 5000, 1, 0.5), on("test", 5000, 1, 3))}, nil, "model_auc model_log_loss"},
		"an update that ranks its counted records worse": {Evidence{rivals: []rival{{continued: true, counted: true, learned: on("train", 5000, 0.5, 1.5)}}}, nil, ""},
		"the same, diverged":                             {Evidence{rivals: []rival{{continued: true, counted: true, learned: on("train", 5000, 0.5, 30)}}}, nil, "model_log_loss"},
		"a loss near zero that rises a trifle":           {Evidence{rivals: parent(constantly([2]float32{0.002, 0.998}, [2]float32{0.005, 0.995}), nil)}, nil, ""},
		"a loss near zero that rises tenfold":            {Evidence{rivals: parent(constantly([2]float32{0.002, 0.998}, [2]float32{0.02, 0.98}), nil)}, nil, "model_log_loss"},
		"a budget that costs little":                     {Evidence{rivals: parent(shrunk(on("test", 5000, 0.5, 0.5), report.BudgetCost{AUC: 0.002}), nil)}, nil, ""},
		"a budget that costs much":                       {Evidence{rivals: parent(shrunk(on("test", 5000, 0.5, 0.5), report.BudgetCost{AUC: 0.05, LogLoss: 0.1}), nil)}, nil, "model_auc model_log_loss"},

		"a current model that has learned the records": {Evidence{own: job30k(0.8), rivals: current(0.8, on("test", 5000, 0, 1))}, nil, ""},
		"a worse model from scratch":                   {Evidence{own: job30k(0.74), rivals: current(0.83, on("test", 5000, 0.5, 2))}, nil, "model_auc"},
		"the same, on too few records to tell":         {Evidence{own: job30k(0.74), rivals: current(0.9, on("test", 60, 0.5, 2))}, nil, ""},
		"the same, from half of the export":            {Evidence{own: reported{records: 15_000}, rivals: current(0.9, on("test", 60, 0.5, 2))}, nil, "model_auc"},
		"as good a model from half of the export":      {Evidence{own: reported{records: 15_000}, rivals: current(0.83, on("test", 5000, 0.5, 0.5))}, nil, ""},
		"an export that was cut short":                 {Evidence{own: reported{records: 500}, rivals: current(0.83, on("test", 50, 0.5, 0.5))}, nil, "records"},
		"labels that no model predicts":                {Evidence{own: job30k(0.5), rivals: current(0.83, on("test", 5000, 30, 30))}, nil, "file_auc"},
		"a renamed column":                             {Evidence{own: job30k(0.8), rivals: current(0.83, nil)}, nil, ""},
		"a renamed column and a poor model":            {Evidence{own: job30k(0.55), rivals: current(0.83, nil)}, nil, "model_auc"},
		"a renamed column and no held-out records":     {Evidence{rivals: current(0.83, nil)}, nil, Unreadable},
		"another label":                                {Evidence{rivals: []rival{{incomparable: "it predicts other labels"}}}, nil, Unreadable},

		"an update that beats its parent and not the store's model": {
			Evidence{rivals: append(parent(on("test", 5000, 3, 2), nil), current(0.83, on("test", 5000, 0.5, 2))...)}, nil, "model_auc"},
	} {
		c.evidence.Gate = (&job.Gate{Skip: c.skip}).Filled()
		v := Decide(c.evidence)
		if got := failures(checks{verdict: v}); got != c.want || v.Passed != (c.want == "") {
			t.Errorf("%s: %s with %q, want %q: %+v", name, v.State(), got, c.want, v.Models)
		}
	}
}

// On a real log of bookings, 27 held-out records with many copies once held a sound day back for good.
func TestAFollowerComparesModelsOnlyOnAHoldoutThatIsLargeEnough(t *testing.T) {
	follower, single := checks{Gate: (&job.Gate{AcceptLasting: new(true)}).Filled()}, checks{Gate: new(job.Gate).Filled()}
	few, many := on("valid", 27, 1, 1), on("valid", 270, 1, 1)
	if follower.suffices(few) || !follower.suffices(many) || !single.suffices(few) {
		t.Errorf("a follower decides on 27 records: %t, on 270: %t, and a single job on 27: %t", follower.suffices(few), follower.suffices(many), single.suffices(few))
	}
}

func TestAVerdictStandsUntilTheStoreHasAnotherModel(t *testing.T) {
	judged := &record{Verdict: &report.Verdict{Passed: true}, Against: "models/000001"}
	if !judged.stands("") || !judged.stands("models/000001") || judged.stands("models/000002") || new(record).stands("") {
		t.Error("a verdict must stand for no store and for the model that it is about, and only for those")
	}
}
