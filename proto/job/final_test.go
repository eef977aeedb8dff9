package job

import (
	"slices"
	"strings"
	"testing"
)

const staged = `{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: staged}, spec: {defaults: 2,
  data: {format: csv, train: [a.csv], holdout: {column: time, valid_from: "8", test_from: "9"},
    fields: [{name: time, type: numeric, transform: quantile, clock: true, unused: true}, {name: user}, {name: item}, {name: tags, separator: "|"}]},
  train: {final_stage: {}}}}`

func stagedWith(t *testing.T, sets ...string) *Job {
	t.Helper()
	j, err := Parse("f", []byte(staged), sets)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestTheFinalStageNeverTrainsOnTestFiles(t *testing.T) {
	for sets, want := range map[string]string{
		"spec.train.seed=1": "valid test",
		"spec.data.holdout={valid: 0.1};spec.data.test=[t.csv]":                 "valid",
		"spec.data.holdout=null;spec.data.valid=[v.csv];spec.data.test=[t.csv]": "valid",
		"spec.data.holdout={valid: 0.1};spec.data.order=time":                   "",
		"spec.train.final_stage=null":                                           "",
		"spec.search={}":                                                        "",
	} {
		if got := strings.Join(stagedWith(t, strings.Split(sets, ";")...).FinalSplits(), " "); got != want {
			t.Errorf("with %s it trains on %q, want %q", sets, got, want)
		}
	}
}

func TestTheWinnerOfASearchHasNoFinalStage(t *testing.T) {
	winner := stagedWith(t, "spec.search={}").WithoutSearch()
	if err := winner.Validate(); err != nil || len(winner.FinalSplits()) > 0 {
		t.Errorf("it trains on %v: %v", winner.FinalSplits(), err)
	}
}

func TestTheJobOfTheFinalStageIsValid(t *testing.T) {
	for _, sets := range []string{
		"spec.train.seed=1", "spec.train.mode=async", "spec.train.scale_rule=lamb", "spec.model.batch_norm=true", "spec.data.negative_rate=0.5",
		"spec.train.optimizer={name: adagrad}", "spec.train.optimizer={name: ftrl}", "spec.train.optimizer={name: sgd}", "spec.budget.training=10MB",
	} {
		final := stagedWith(t, sets, withPlace).ForRows(50_000).InFinalStage(1000, 5000, 0.2)
		if _, err := final.Tables(); err != nil {
			t.Errorf("with %s: %v", sets, err)
		}
		if _, err := FromJSON(final.JSON()); err != nil {
			t.Errorf("with %s: %v", sets, err)
		}
	}
}

func TestAShrunkJobKnowsTheColumnsThatItHasLost(t *testing.T) {
	j := stagedWith(t)
	j.Spec.Data.Fields[3].Unused = true
	if got, want := j.WithoutUnused().Spec.Data.Logged, []LoggedColumn{{"time", ""}, {"tags", "|"}}; !slices.Equal(got, want) {
		t.Errorf("the request log keeps %v, want %v", got, want)
	}
}
