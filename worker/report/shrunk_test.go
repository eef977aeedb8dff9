package report

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report/jobtest"
)

// shrunkResult returns the result of a job whose budget has chosen a smaller model with the given metrics.
func shrunkResult(t *testing.T, s *proto.JobStatus, metrics string) *Result {
	t.Helper()
	points := []frontier.Point{{Bytes: 100, Cost: 1}, {Bytes: 10, Cost: 1, Metrics: json.RawMessage(metrics)}}
	var err error
	if s.Frontier, err = json.Marshal(frontier.Frontier{Chosen: 2, Points: points}); err != nil {
		t.Fatal(err)
	}
	r, err := New(s)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestABudgetShowsTheScoresOfTheExportedModel(t *testing.T) {
	t.Parallel()
	s := jobtest.Done()
	for _, score := range s.Scores {
		score.MeanLabel = 0.4
	}
	r := shrunkResult(t, s, `{"valid": {"auc": 0.52, "logloss": 0.66, "samples": 100}, "test": {"auc": 0.51, "logloss": 0.67, "samples": 50}}`)
	if err := r.SetFrontier(r.Frontier); err != nil { // as the export does
		t.Fatal(err)
	}
	if r.Metrics["test"].AUC != 0.51 || r.FullMetrics["test"].AUC != 0.70 || r.Compared["test"].Model.AUC != 0.51 || r.HeldOut().AUC != 0.51 {
		t.Errorf("metrics %+v, of the full model %+v, compared %+v", r.Metrics, r.FullMetrics, r.Compared)
	}
	var brief, summary, page strings.Builder
	Brief(r, &job.Job{}, "run").WriteSummary(&brief)
	r.WriteSummary(&summary)
	if err := (&Page{Runs: []*Run{{Result: r}}}).Write(&page); err != nil {
		t.Fatal(err)
	}
	for shown, wanted := range map[string][]string{
		brief.String():   {"this model 0.5200 0.6600 0.5100 0.6700 full model 0.7100 0.5500 0.7000 0.5600", "a sample of 50 records of test"},
		summary.String(): {"the exported model: split records auc log loss mean prediction mean label valid 100 0.5200", ofFullModel},
		page.String():    {"test, exported model", "test, full model"},
	} {
		for _, want := range wanted {
			if !strings.Contains(strings.Join(strings.Fields(shown), " "), want) {
				t.Errorf("no %q in:\n%s", want, shown)
			}
		}
	}
}

func TestABudgetShowsTheListsOfTheExportedRecommender(t *testing.T) {
	t.Parallel()
	for measured, want := range map[string]string{"checkpoints/1": "0.2000", "": "none"} {
		s := jobtest.Done()
		s.Recommender = []byte(`{"k": 10, "events": 300, "methods": [{"method": "model", "recall": 0.3}]}`)
		s.FinalStage = &proto.FinalStage{Measured: measured}
		r := shrunkResult(t, s, `{"valid": {"samples": 300, "values": {"recall": 0.2}}}`)
		got := "none"
		if q, ok := r.Delivered()["test"]; ok {
			got = q.Cell(r.Headline())
		}
		methods := r.Recommender.Methods
		if full := methods[len(methods)-1]; got != want || full.Method != FullModel || full.Recall != 0.3 {
			t.Errorf("measured %q: the recall is %s, want %s; the methods are %+v", measured, got, want, methods)
		}
	}
}

func TestTheDaysOfABudgetNameTheFullModel(t *testing.T) {
	t.Parallel()
	if lines := DayLines([]Day{{OfFullModel: true}}); !strings.Contains(lines[len(lines)-1], FullModel) {
		t.Error(lines)
	}
}
