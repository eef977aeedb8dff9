package gate

import (
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report"
)

func TestARecommenderMustKeepItsRecall(t *testing.T) {
	t.Parallel()
	was := recall{Events: 2000, Model: 0.3, Popularity: 0.15}
	for name, c := range map[string]struct {
		now   recall
		fails bool
	}{
		"a harder week":         {recall{2000, 0.22, 0.12}, false},
		"a sale":                {recall{2000, 0.5, 0.48}, false},
		"too few events to say": {recall{10, 0.1, 0.1}, false},
		"scrambled items":       {recall{2000, 0.02, 0.02}, true},
		"scrambled users":       {recall{2000, 0.16, 0.15}, true},
	} {
		gate := checks{Gate: new(job.Gate).Filled(), verdict: &report.Verdict{}}
		if gate.recalls(was, c.now); (len(gate.verdict.Failures) > 0) != c.fails {
			t.Errorf("%s: failures %v", name, gate.verdict.Failures)
		}
	}
	small := recallOf(&report.Recommender{Events: 3, Methods: []report.Lists{{Recall: 1}}})
	if got := referenceRecall(small, &was); *got != was {
		t.Errorf("after a small update, the reference is %+v", got)
	}
}
