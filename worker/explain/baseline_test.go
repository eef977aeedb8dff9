package explain

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/fathom-train/fathom/compute/eval"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/report"
)

func sigmoid(z float64) float64 { return 1 / (1 + math.Exp(-z)) }

// additive writes a log whose logit is the sum of a user's effect and a price's. Its shops and days say nothing, and each pair of a
// user and a day has an effect of so much that holds only in the training file. It returns the job, its result, and the scores of
// the true logit on the validation file.
func additive(t *testing.T, bias, fleeting float64) (*job.Job, *report.Result, eval.Result) {
	t.Helper()
	dir, truth := t.TempDir(), &eval.Accumulator{}
	for name, records := range map[string]int{"train": 40_000, "valid": 20_000} {
		r := rand.New(rand.NewPCG(1, uint64(records)))
		text := []byte("label,user,shop,day,price\n")
		for range records {
			user, day, price := r.IntN(200), r.IntN(20), 1e4*r.Float64()
			z := bias + 1.5*math.Sin(float64(user*user)) + price/5e3 - 1
			if name == "train" {
				z += fleeting * math.Sin(float64(user*user*7+day*day*day*user))
			}
			label := indicator(r.Float64() < sigmoid(z))
			if name == "valid" {
				truth.AddWeighted(float32(sigmoid(z)), float32(label), 1, nil)
			}
			text = fmt.Appendf(text, "%v,u%d,s%d,d%d,%.2f\n", label, user, r.IntN(3000), day, price)
		}
		if err := os.WriteFile(filepath.Join(dir, name+".csv"), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	j, err := job.Parse(filepath.Join(dir, "job.yaml"), []byte(`{apiVersion: fathom.dev/v1alpha1, kind: TrainingJob, metadata: {name: sum}, spec: {data: {
format: csv, train: [train.csv], valid: [valid.csv], fields: [{name: user}, {name: shop}, {name: day}, {name: both, cross: [user, day]},
{name: price, type: numeric, transform: quantile, edges: [0, 2500, 5000, 7500, 10000]}]}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	scores := report.Quality{AUC: 0.7, LogLoss: 0.6, Samples: 20_000}
	scores.Calibrate(0.5, 0.5)
	result := &report.Result{Splits: map[string]uint64{"train": 40_000, "valid": 20_000}, Metrics: map[string]report.Quality{"valid": scores}}
	return j.ForRows(40_000), result, eval.Merge([]*eval.Accumulator{truth})
}

// One penalty for all fields would either memorize the shops or shrink the users.
func TestTheLinearBaselineComesCloseToTheTruth(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ bias, fleeting, gap float64 }{
		"balanced labels":                 {0, 0, 0.006},
		"few positives":                   {-4, 0, 0.025},
		"a cross that holds only earlier": {0, 2, 0.016},
	} {
		j, r, truth := additive(t, c.bias, c.fleeting)
		l, err := Baseline(t.Context(), r, j)
		if err != nil {
			t.Fatal(err)
		}
		got := l.Scores["valid"]
		t.Logf("%s: %+v, and the truth has %.4f and %.4f", name, got, truth.AUC, truth.LogLoss)
		if l.Samples != 40_000 || math.Abs(got.AUC-truth.AUC) > c.gap || got.LogLoss > 1.03*truth.LogLoss {
			t.Errorf("%s: the baseline of %d records is too far off", name, l.Samples)
		}
	}
}

func TestThereIsNoLinearBaselineOnASample(t *testing.T) {
	t.Parallel()
	j, r, _ := additive(t, 0, 0)
	for _, c := range []struct {
		records, epochs uint64
		want            bool
	}{{380_000, 2, true}, {380_000, 1, false}, {baselineRecords + 1, 30, false}} {
		r.Splits["train"], r.Epochs = c.records, []report.Epoch{{Epoch: c.epochs}}
		if l, err := Baseline(t.Context(), r, j); err != nil || (l != nil) != c.want {
			t.Errorf("%d records and %d epochs get the baseline %+v: %v", c.records, c.epochs, l, err)
		}
	}
}

// The baseline would know only the update's own records, and the model knows the earlier ones too.
func TestAWarmStartHasNoLinearBaseline(t *testing.T) {
	t.Parallel()
	j, r, _ := additive(t, 0, 0)
	j.Spec.From = &job.From{Model: "yesterday"}
	if l, err := Baseline(t.Context(), r, j); l != nil || err != nil {
		t.Errorf("it gets the baseline %+v: %v", l, err)
	}
}
