package gate

import (
	"testing"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/leak"
)

// dependent is what a day has whose labels depend on its fields.
var dependent = map[string]leak.Measured{"": {Dependent: true}}

func TestAModelThatLacksItsInputsMayGuess(t *testing.T) {
	sound := func(m *measured) { m.inputs = dependent }
	for name, c := range map[string]struct {
		period *measured
		want   string
	}{
		"a dropped column":       {day(missing(1), auc(0.5), sound), "missing"},
		"only new ids":           {day(unknown(1), auc(0.5), sound), "unknown"},
		"scrambled labels too":   {day(missing(1), auc(0.5)), "missing file_auc"},
		"inverted labels too":    {day(missing(1), auc(0.3), sound), "missing file_auc"},
		"another column's label": {day(auc(0.5), sound), "file_auc"},
		"one very active user":   {day(values(20)), ""},
		"a placeholder":          {day(values(1.5)), "cardinality"},
	} {
		if got := failed(&job.Gate{AcceptLasting: new(true)}, c.period, day(), day()); got != c.want {
			t.Errorf("a day with %s fails %q, want %q", name, got, c.want)
		}
	}
}
