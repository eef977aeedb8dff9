package report

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/coordinator/job"
)

func TestADivergedTrainingIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		samples uint64
		scores  [][2]float64 // log loss and AUC
		want    string
	}{
		"explodes":      {5000, [][2]float64{{0.40, 0.9}, {0.36, 0.91}, {0.55, 0.88}}, "jumped from 0.3600 to 0.5500 at step 2"},
		"never learns":  {5000, [][2]float64{{3, 0.6}}, "far above that of a constant"},
		"overfits":      {5000, [][2]float64{{0.36, 0.91}, {0.38, 0.9}, {0.41, 0.89}}, ""},
		"too confident": {5000, [][2]float64{{0.15, 0.97}, {0.2, 0.98}}, ""},
		"few records":   {15, [][2]float64{{0.1, 1}, {0.3, 0.9}}, ""},
	} {
		var r Result
		for step, s := range c.scores {
			r.Epochs = append(r.Epochs, Epoch{Step: uint64(step), Valid: &Quality{LogLoss: s[0], AUC: Measure(s[1]), Samples: c.samples, MeanLabel: new(0.5)}})
		}
		r.addDivergence(new(job.Job{}.WithDefaults()), nil)
		if got := strings.Join(r.Warnings, ""); !strings.Contains(got, c.want) || (c.want != "") != strings.Contains(got, "learning_rate") {
			t.Errorf("%s: %q", name, got)
		}
	}
}
