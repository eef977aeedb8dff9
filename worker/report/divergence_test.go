package report

import (
	"strings"
	"testing"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/job"
)

func TestADivergedTrainingIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		samples uint64
		scores  [][2]float64 // log loss and AUC
		want    string
	}{
		"explodes":      {5000, [][2]float64{{0.40, 0.9}, {0.36, 0.91}, {0.55, 0.88}}, "jumped from 0.3600 to 0.5500 at step 2"},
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

func TestOnlyAModelThatIsClearlyWorseThanAConstantFails(t *testing.T) {
	binary := func(samples uint64, loss, rate float64) Quality {
		return Quality{Samples: samples, LogLoss: loss, AUC: 0.6, MeanLabel: &rate}
	}
	amount := func(loss float64) Quality {
		return Quality{Tasks: []Quality{{Task: "amount", Samples: 5000, LogLoss: loss, BaseLoss: 0.5}}}
	}
	regression := func(s *job.Spec) { s.Data.Tasks = []job.Task{{Name: "amount", Type: "regression"}} }
	for name, c := range map[string]struct {
		test   Quality
		change func(*job.Spec)
		fails  bool
	}{
		"diverged":              {test: binary(5000, 3, 0.5), fails: true},
		"overfitted":            {test: binary(5000, 0.8, 0.5), fails: true},
		"level":                 {test: binary(5000, 0.71, 0.5)},
		"few records":           {test: binary(15, 1.2, 0.5)},
		"a later, lower rate":   {test: binary(5000, 0.65, 0.1)},
		"nothing held out":      {},
		"reweighted positives":  {test: binary(5000, 3, 0.5), change: func(s *job.Spec) { s.Train.PositiveWeight = 20 }},
		"a diverged regression": {test: amount(40), change: regression, fails: true},
		"a shifted regression":  {test: amount(0.7), change: regression},
	} {
		j := new(job.Job{}.WithDefaults())
		if c.change != nil {
			c.change(&j.Spec)
		}
		r := Result{Metrics: map[string]Quality{"test": c.test}}
		if got := r.WorseThanConstant(j, []*proto.SplitInfo{{Split: "train", Positives: 0.5}}); (len(got) > 0) != c.fails {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestAFailedTrainingGetsOneMessage(t *testing.T) {
	for name, c := range map[string]struct {
		losses []float64
		gate   bool
		want   string
	}{
		"a jump":                   {[]float64{0.5, 3}, false, "training diverged"},
		"bad from the start":       {[]float64{3, 3}, false, "worse than the base rate"},
		"too little for the gate":  {[]float64{0.72, 0.72}, true, "worse than the base rate"},
		"the gate has the message": {[]float64{0.5, 3}, true, ""},
	} {
		j := new(job.Job{}.WithDefaults())
		var r Result
		for i, loss := range c.losses {
			valid := Quality{Samples: 5000, LogLoss: loss, AUC: Measure(0.8 - 0.2*float64(i))}
			valid.Calibrate(0.9, 0.5)
			r.Epochs, r.Metrics = append(r.Epochs, Epoch{Valid: &valid}), map[string]Quality{"valid": valid}
		}
		r.addDivergence(j, nil)
		r.addConstant()
		if c.gate {
			r.SetVerdict(&Verdict{Failures: r.WorseThanConstant(j, nil)})
		}
		r.AddLinear(linearWith(0.61, 0.5), j)
		if got := strings.Join(r.Warnings, "\n"); len(r.Warnings) != min(1, len(c.want)) || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want only %q", name, got, c.want)
		}
	}
}
