package report

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

func TestTheBestRunIsMarked(t *testing.T) {
	t.Parallel()
	run := func(name string, metrics map[string]Quality) *Run {
		return &Run{Name: name, Result: &Result{Metrics: metrics}}
	}
	rmse := func(v float64) map[string]Quality {
		return map[string]Quality{"test": {Values: map[string]float64{eval.RMSE: v}}}
	}
	for want, runs := range map[string][]*Run{
		"a, b (best valid AUC), c": {run("a", map[string]Quality{"valid": {AUC: 0.7}, "test": {AUC: 0.9}}),
			run("b", map[string]Quality{"valid": {AUC: 0.8}, "test": {AUC: 0.6}}), run("c", map[string]Quality{"valid": {AUC: Undefined}})},
		"a, b (best test RMSE)": {run("a", rmse(2)), run("b", rmse(1))},
		"a, b":                  {run("a", rmse(2)), run("b", nil)},
	} {
		var names []string
		for _, row := range comparedScores(runs)[1:] {
			names = append(names, row[0])
		}
		if got := strings.Join(names, ", "); got != want {
			t.Errorf("the runs are %q, want %q", got, want)
		}
	}
}

func TestAComparisonHasTheExportedModelOfABudget(t *testing.T) {
	t.Parallel()
	s := jobtest.Done()
	r := shrunkResult(t, s, `{"valid": {"auc": 0.52, "logloss": 0.66, "samples": 100}}`)
	r.Artifact = &Artifact{Bytes: 7168}
	c := compare([]*Run{{Name: "tiny", Result: r, Scores: StatusOf(s).Scores}, searchedRun()})
	if row := strings.Join(c.Scores[1], " "); !strings.HasPrefix(row, "tiny 0.5200 - 0.6600 - 7.0 KiB") {
		t.Errorf("the row is %q", row)
	}
	if name := c.Curves[1].Series[0].Name; name != "tiny, full model" {
		t.Errorf("the curve is called %q", name)
	}
}
