package budget

import (
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/worker/trained/probe"
)

func TestOnlyAClearLossOnUnseenRecordsRefutesAModel(t *testing.T) {
	for _, c := range []struct {
		split      string
		records    int
		difference float64
		want       bool
	}{
		{"valid", 600, -0.008, true},
		{"valid", 600, -0.004, false},
		{"valid", 60, -0.008, false},
		{"train", 600, -0.008, false},
	} {
		full := &probe.Score{Losses: make([]float64, c.records)}
		j := judge{valid: scored{split: c.split, full: full}}
		if j.refutes(frontier.Score{Metric: eval.AUC, Difference: c.difference, Margin: 0.002}) != c.want {
			t.Errorf("wrong for %+v", c)
		}
	}
}
