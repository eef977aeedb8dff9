package report

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
)

func TestQualityDoesNotDeceive(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		score *proto.Score
		said  string
		json  string
	}{
		"one label":      {&proto.Score{Samples: 9, Auc: 0.5, LogLoss: 0.2, OneLabel: true, MeanPrediction: 0.2}, "undefined: all its labels are 0", `"auc":null`},
		"always 0":       {&proto.Score{Samples: 9, Auc: 0.5, LogLoss: 7.1, MeanLabel: 0.4}, "worse than the base rate: log loss 7.1000; 0.6730 for always saying 0.4000", `"mean_prediction":0`},
		"a good one":     {&proto.Score{Samples: 9, Auc: 0.7, LogLoss: 0.5, MeanLabel: 0.4, MeanPrediction: 0.4}, "", `"mean_label":0.4`},
		"a further one":  {&proto.Score{Samples: 9, Auc: 0.7, LogLoss: 0.5, Values: map[string]float64{"recall": 0.25}}, "", `"values":{"recall":0.25}`},
		"of old version": {&proto.Score{Samples: 9, Auc: 0.7, LogLoss: 0.9}, "", `"samples":9}`},
	} {
		q := QualityOf(c.score)
		said := strings.Join(q.Faults("valid"), "\n")
		if !strings.Contains(said, c.said) || c.said == "" && said != "" {
			t.Errorf("%s: %q, want %q", name, said, c.said)
		}
		if text, err := json.Marshal(q); err != nil || !strings.Contains(string(text), c.json) {
			t.Errorf("%s: %s, %v; want %s", name, text, err, c.json)
		}
	}
}
