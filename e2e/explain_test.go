//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fathom-train/fathom/e2e/internal/tier"
)

// TestAFirstJobExplainsItsModel goes from a table to the report as a new user does. The label depends on the age and on
// the ward, and not on the color. The learning rate is so small that the linear baseline wins.
func TestAFirstJobExplainsItsModel(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	r, text := rand.New(rand.NewPCG(1, 2)), []byte("visit,doctor,color,age,ward,readmitted\n")
	for i := range 4000 {
		age, ward, label := 20+r.IntN(60), r.IntN(8), []string{"NO", ">30"}[i%2]
		if r.Float64() < 1/(1+math.Exp(float64(50-age)/10+math.Sin(float64(3*ward)))) {
			label = "<30"
		}
		text = fmt.Appendf(text, "%d,d%d,c%d,%d,w%d,%s\n", i, r.IntN(2000), r.IntN(3), age, ward, label)
	}
	dir := t.TempDir()
	job, work := filepath.Join(dir, "job.yaml"), filepath.Join(dir, "run")
	cli(t, 0, "init", writeFile(t, "visits.csv", string(text)), "--positive-label", "<30", "--type", "doctor=categorical", "--type", "color=categorical", "--out", job)
	out, errs := cli(t, 0, "run", job, "--workdir", work, "--verbose", "--page", "off", "--set", "spec.train={epochs: 1, optimizer: {name: sgd, learning_rate: 0.000001}}")
	said := strings.Join(strings.Fields(out+errs), " ")
	for _, want := range []string{"the linear baseline beats the model", "feature importance", "this model"} {
		if strings.Count(said, want) != 1 {
			t.Errorf("%q is not said once:\n%s%s", want, errs, out)
		}
	}

	page, err := os.ReadFile(filepath.Join(work, "report.html"))
	if usual := "not in the training files: doctor"; err != nil || !strings.Contains(string(page), usual) || strings.Contains(said, usual) {
		t.Errorf("%q is not only in the report: %v\n%s", usual, err, said)
	}

	held := work + "-held"
	_, errs = cli(t, 65, "run", job, "--workdir", held, "--page", "off", "--set", "spec.train={epochs: 5, optimizer: {name: sgd, learning_rate: 0.000001}}")
	if _, err := os.Stat(filepath.Join(held, "artifact")); err == nil || !strings.Contains(errs, "a logistic regression on its fields") {
		t.Errorf("after a full training, the model is not held back for its baseline:\n%s", errs)
	}

	work += "2"
	out, errs = cli(t, 0, "run", job, "--workdir", work, "-o", "json", "--set", "spec.model={name: lr}")
	type scores struct{ AUC, LogLoss float64 }
	var result struct {
		Metrics    map[string]scores
		Baselines  map[string]struct{ Model, Linear, Constant scores } `json:"baseline_scores"`
		Importance struct{ Features []struct{ Name string } }          `json:"feature_importance"`
	}
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		t.Fatal(err)
	}
	if c := result.Baselines["test"]; c.Model != result.Metrics["test"] || c.Linear.AUC < 0.8 || c.Linear.LogLoss >= c.Constant.LogLoss {
		t.Errorf("on test: %+v", c)
	}
	if f := result.Importance.Features; len(f) != 4 || f[0].Name != "age" {
		t.Errorf("the features by importance: %v", f)
	}
	if !strings.Contains(errs, "epoch 1 of at most") {
		t.Errorf("the progress counts on all epochs:\n%s", errs)
	}
	if page, err := os.ReadFile(filepath.Join(work, "report.html")); err != nil || !strings.Contains(string(page), "Feature importance") || !strings.Contains(string(page), "linear baseline") {
		t.Errorf("the page does not explain the model: %v", err)
	}
}
