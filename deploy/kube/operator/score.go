package operator

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/worker/report"
)

// scoreOf is the job's main metric. A serving budget publishes a smaller model than the trained one, so then it says whose it is.
func scoreOf(of *proto.JobStatus, budgeted bool) (string, error) {
	var published report.Result
	if findings := of.GetPublication().GetFindings(); len(findings) > 0 {
		if err := json.Unmarshal(findings, &published); err != nil {
			return "", fmt.Errorf("read the published result: %w", err)
		}
	}
	if b := published.Budget; b != nil && b.Score.Metric != "" {
		return fmt.Sprintf("exported %s %s", b.Score.Metric, report.Figure(b.Score.Value)), nil
	} else if b != nil && b.Compact.Samples > 0 {
		return headline("exported", b.Compact.Quality), nil
	}
	score, err := trainedScore(of)
	if score != "" && (published.Budget != nil || budgeted) {
		score += " (full model)"
	}
	return score, err
}

// trainedScore is that on the test records once there is one, and else the newest.
func trainedScore(of *proto.JobStatus) (string, error) {
	if r, err := report.RecommenderOf(of); err != nil {
		return "", err
	} else if r != nil {
		return fmt.Sprintf("recall@%d %s", r.K, report.Figure(r.Methods[0].Recall)), nil
	}
	score := cmp.Or(report.LatestScore(of, "test"), report.LatestScore(of, "valid"), report.LatestScore(of, "train"))
	if score == nil {
		return "", nil
	}
	// A file in the order of time is scored before it is trained on.
	return headline(strings.Replace(score.GetSplit(), "train", "progressive", 1), report.QualityOf(score)), nil
}

// headline shows the main metric of the first task.
func headline(label string, q report.Quality) string {
	if len(q.Tasks) > 0 {
		q = q.Tasks[0]
		label += " " + q.Task
	}
	metric, value := q.Headline()
	return clip(fmt.Sprintf("%s %s %s", label, metric, report.Figure(float64(value))), messageMax)
}
