package operator

import (
	"testing"

	"github.com/fathom-train/fathom/proto"
)

func TestTheScoreSaysWhatItMeasures(t *testing.T) {
	scores := []*proto.Score{{Split: "train", Auc: 0.6}, {Split: "valid", Auc: 0.7}, {Split: "test", Auc: 0.8}}
	price := &proto.Score{Split: "test", Tasks: []*proto.Score{{Task: "price", TaskType: "regression", Values: map[string]float64{"rmse": 0.5}}}}
	exported := &proto.Publication{Findings: []byte(`{"budget": {"exported": {"auc": 0.79, "samples": 9}}}`)}
	for _, c := range []struct {
		of       *proto.JobStatus
		budgeted bool
		want     string
	}{
		{nil, true, ""},
		{&proto.JobStatus{Scores: scores[:1]}, false, "progressive auc 0.6000"},
		{&proto.JobStatus{Scores: scores[:2]}, false, "valid auc 0.7000"},
		{&proto.JobStatus{Scores: scores}, true, "test auc 0.8000 (full model)"},
		{&proto.JobStatus{Scores: scores, Publication: exported}, true, "exported auc 0.7900"},
		{&proto.JobStatus{Scores: []*proto.Score{price}}, false, "test price rmse 0.5000"},
		{&proto.JobStatus{Scores: scores, Recommender: []byte(`{"k": 10, "methods": [{"recall": 0.1}]}`)}, false, "recall@10 0.1000"},
	} {
		if got, err := scoreOf(c.of, c.budgeted); got != c.want || err != nil {
			t.Errorf("%q, %v; want %q", got, err, c.want)
		}
	}
}
